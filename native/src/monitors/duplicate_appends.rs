//! Linearizability of append-only lists with duplicate elements.
//!
//! Uses real-time order to match each observed element to one append, then runs the algorithm for unique elements
//! (`chains`). If a match was ambiguous, a linearization is still valid, but a refutation that depends on it is
//! discarded. Gives up if more than `DUPLICATES_MAX` operations append the same observed element.
//!
//! A get cannot observe an element that was added after it, or before the last put. In a history without puts, if one
//! of two equal appends both began and completed first, it can be matched with the first occurrence without loss of
//! generality.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::chains::{self, APPEND, GET, PUT};
use super::lists::Lists;
use super::{Decision, Operations, NEVER, UNKNOWN};
use crate::counting_sort::counting_sort;

/// The maximum number of operations that may add the same observed element.
const DUPLICATES_MAX: usize = 8;

pub fn decide(operations: &Operations) -> Decision {
    let matcher = Matcher::of(operations);
    let Some(ambiguous) = matcher.ambiguous() else { return Decision::Undecided };
    let mut relabeled = Operations { first: (0..operations.len() as u32).collect(), ..operations.clone() };
    let (mut relabeled_lists, mut codes, mut guessed) =
        (Lists::default(), HashMap::new(), vec![false; operations.len()]);
    for get in (0..operations.len()).filter(|&each| operations.kind[each] == GET && !operations.is_pending(each)) {
        let result = operations.result[get];
        let (adders, is_guess) = matcher.seen_by(get, ambiguous.of(result));
        guessed[get] = is_guess;
        relabeled.result[get] = *codes
            .entry((result, adders))
            .or_insert_with_key(|(_, adders)| relabeled_lists.push(matcher.relabel(result, adders)));
    }
    relabeled.lists = Arc::new(relabeled_lists);
    match chains::decide(&relabeled) {
        Decision::Core(core) if core.iter().any(|&each| guessed[each as usize]) => Decision::Undecided,
        Decision::Core(core) => Decision::core(core.iter().flat_map(|&each| matcher.proof(each)).collect()),
        decision => decision,
    }
}

struct Matcher<'a> {
    operations: &'a Operations,
    /// The adding operations grouped by element, and the offsets of the groups.
    adders: (Vec<u32>, Vec<u32>),
    /// For each position, the last-invoked put among those completed by then.
    put: Vec<u32>,
    has_puts: bool,
}

impl<'a> Matcher<'a> {
    fn of(operations: &'a Operations) -> Self {
        let adds = (0..operations.len()).filter(|&each| operations.kind[each] != GET);
        let count = adds.clone().map(|each| operations.first[each] as usize + 1).max().unwrap_or(0);
        let adders = counting_sort(adds.clone().map(|each| (operations.first[each] as usize, each as u32)), count);
        let mut put = vec![NEVER; operations.latest() as usize + 1];
        for each in adds.filter(|&each| operations.kind[each] == PUT && !operations.is_pending(each)) {
            put[operations.ended[each] as usize] = each as u32;
        }
        let mut latest = None;
        for here in &mut put {
            latest = latest.max(Some(*here).filter(|&each| each != NEVER)); // indices are in invocation order
            *here = latest.unwrap_or(NEVER);
        }
        Self { operations, adders, put, has_puts: operations.kind.contains(&PUT) }
    }

    fn adders_of(&self, element: u32) -> &[u32] {
        let (adders, starts) = &self.adders;
        let bounds = starts.get(element as usize).zip(starts.get(element as usize + 1));
        bounds.map_or(&[], |(&from, &to)| &adders[from as usize..to as usize])
    }

    /// Returns the positions of duplicated elements in each result, or None if one exceeds `DUPLICATES_MAX`.
    fn ambiguous(&self) -> Option<Lists> {
        let mut positions = Lists::default();
        for result in 0..self.operations.lists.len() as u32 {
            let adder_count = |element: &u32| self.adders_of(*element).len();
            let seen = self.operations.lists.of(result);
            if seen.iter().any(|element| adder_count(element) > DUPLICATES_MAX) {
                return None;
            }
            positions.push((0..).zip(seen).filter(|(_, element)| adder_count(element) > 1).map(|(at, _)| at));
        }
        Some(positions)
    }

    /// Matches the elements at `positions` in a `GET` with their adders. Also returns whether the match was ambiguous.
    fn seen_by(&self, get: usize, positions: &[u32]) -> (Vec<u32>, bool) {
        let seen = self.operations.lists.of(self.operations.result[get]);
        let (mut matched, mut is_guess, mut taken) = (vec![], false, HashSet::new());
        for &at in positions {
            let first = if positions[0] == 0 { matched.first() } else { self.adders_of(seen[0]).first() };
            let first = (at > 0).then(|| first.copied().unwrap_or(UNKNOWN));
            let adders = self.adders_of(seen[at as usize]).iter().copied();
            let mut adders: Vec<u32> = adders.filter(|&each| self.may_be_seen(get, each, first)).collect();
            let ended = |each: &u32| self.operations.ended[*each as usize];
            is_guess |= adders.len() > 1 && !(!self.has_puts && adders.is_sorted_by_key(ended));
            adders.sort_by_key(ended);
            matched.push(adders.into_iter().find(|&each| taken.insert(each)).unwrap_or(UNKNOWN));
        }
        (matched, is_guess)
    }

    /// Returns whether `get` can have observed `adder`: as the first element if `first` is None, else after `first`.
    fn may_be_seen(&self, get: usize, adder: u32, first: Option<u32>) -> bool {
        let Operations { kind, began, ended, .. } = self.operations;
        let (put, adder) = (self.put[began[get] as usize], adder as usize);
        began[adder] < ended[get]
            && match first {
                None if put == NEVER => true,
                None => kind[adder] == PUT && ended[adder] > began[put as usize],
                Some(UNKNOWN) => true,
                Some(first) if kind[first as usize] == PUT => {
                    kind[adder] == APPEND && ended[adder] > began[first as usize]
                }
                Some(_) => kind[adder] == APPEND,
            }
    }

    /// Returns a result with each element replaced by the operation that added it.
    fn relabel(&self, result: u32, adders: &[u32]) -> Vec<u32> {
        let mut adders = adders.iter().copied();
        let adder_of = |&element: &u32| match *self.adders_of(element) {
            [] => UNKNOWN,
            [only] => only,
            _ => adders.next().expect("each duplicate was matched"),
        };
        self.operations.lists.of(result).iter().map(adder_of).collect()
    }

    /// Returns an operation, and the operations that justify the match of its elements.
    fn proof(&self, operation: u32) -> Vec<u32> {
        let mut proof = vec![operation];
        let number = operation as usize;
        if self.operations.kind[number] == GET {
            let seen = self.operations.lists.of(self.operations.result[number]);
            let duplicates = seen.iter().map(|&element| self.adders_of(element)).filter(|adders| adders.len() > 1);
            proof.extend(duplicates.flatten());
            if proof.len() > 1 {
                let put = self.put[self.operations.began[number] as usize];
                proof.extend(Some(put).filter(|&each| each != NEVER));
            }
        }
        proof
    }
}
