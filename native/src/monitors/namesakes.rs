//! Lists in which elements come again: who added which of them, as far as the times tell.
//!
//! What was added after a look was not seen by it, nor was what was added before the list began anew. Where nobody ever
//! put, of two who added the same the one who both began and ended first may be taken for the one who is seen first.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::chains::{self, APPEND, GET, PUT};
use super::lists::Lists;
use super::{Decision, Operations, NEVER, UNTOLD};
use crate::parted::parted;

/// The maximum number of operations that may add the same observed element.
const MANY: usize = 8;

pub fn decide(operations: &Operations) -> Decision {
    let namesakes = Namesakes::of(operations);
    let Some(doubtful) = namesakes.doubtful() else { return Decision::Open };
    let mut apart = Operations { first: (0..operations.len() as u32).collect(), ..operations.clone() };
    let (mut named, mut codes, mut guessed) = (Lists::default(), HashMap::new(), vec![false; operations.len()]);
    for get in (0..operations.len()).filter(|&each| operations.deed[each] == GET && !operations.is_pending(each)) {
        let answer = operations.answer[get];
        let (adders, is_guess) = namesakes.seen_by(get, doubtful.of(answer));
        guessed[get] = is_guess;
        apart.answer[get] = *codes
            .entry((answer, adders))
            .or_insert_with_key(|(_, adders)| named.push(namesakes.named(answer, adders)));
    }
    apart.lists = Arc::new(named);
    match chains::decide(&apart) {
        Decision::Core(core) if core.iter().any(|&each| guessed[each as usize]) => Decision::Open,
        Decision::Core(core) => Decision::core(core.iter().flat_map(|&each| namesakes.proof(each)).collect()),
        decision => decision,
    }
}

struct Namesakes<'a> {
    operations: &'a Operations,
    /// The adding operations grouped by element, and the offsets of the groups.
    adders: (Vec<u32>, Vec<u32>),
    /// For each position, the last-invoked put among those completed by then.
    put: Vec<u32>,
    has_puts: bool,
}

impl<'a> Namesakes<'a> {
    fn of(operations: &'a Operations) -> Self {
        let adds = (0..operations.len()).filter(|&each| operations.deed[each] != GET);
        let count = adds.clone().map(|each| operations.first[each] as usize + 1).max().unwrap_or(0);
        let adders = parted(adds.clone().map(|each| (operations.first[each] as usize, each as u32)), count);
        let mut put = vec![NEVER; operations.latest() as usize + 1];
        for each in adds.filter(|&each| operations.deed[each] == PUT && !operations.is_pending(each)) {
            put[operations.ended[each] as usize] = each as u32;
        }
        let mut latest = None;
        for here in &mut put {
            latest = latest.max(Some(*here).filter(|&each| each != NEVER)); // indices are in invocation order
            *here = latest.unwrap_or(NEVER);
        }
        Self { operations, adders, put, has_puts: operations.deed.contains(&PUT) }
    }

    fn adders_of(&self, element: u32) -> &[u32] {
        let (adders, starts) = &self.adders;
        let bounds = starts.get(element as usize).zip(starts.get(element as usize + 1));
        bounds.map_or(&[], |(&from, &to)| &adders[from as usize..to as usize])
    }

    /// Returns the positions of duplicated elements in each result, or None if one exceeds `DUPLICATES_MAX`.
    fn doubtful(&self) -> Option<Lists> {
        let mut found = Lists::default();
        for answer in 0..self.operations.lists.len() as u32 {
            let many = |element: &u32| self.adders_of(*element).len();
            let seen = self.operations.lists.of(answer);
            if seen.iter().any(|element| many(element) > MANY) {
                return None;
            }
            found.push((0..).zip(seen).filter(|(_, element)| many(element) > 1).map(|(at, _)| at));
        }
        Some(found)
    }

    /// Matches the elements at `places` in a `GET` with their adders. Also returns whether the match was ambiguous.
    fn seen_by(&self, get: usize, places: &[u32]) -> (Vec<u32>, bool) {
        let seen = self.operations.lists.of(self.operations.answer[get]);
        let (mut found, mut is_guess, mut taken) = (vec![], false, HashSet::new());
        for &at in places {
            let first = if places[0] == 0 { found.first() } else { self.adders_of(seen[0]).first() };
            let first = (at > 0).then(|| first.copied().unwrap_or(UNTOLD));
            let adders = self.adders_of(seen[at as usize]).iter().copied();
            let mut adders: Vec<u32> = adders.filter(|&each| self.may_be_seen(get, each, first)).collect();
            let ended = |each: &u32| self.operations.ended[*each as usize];
            is_guess |= adders.len() > 1 && !(!self.has_puts && adders.is_sorted_by_key(ended));
            adders.sort_by_key(ended);
            found.push(adders.into_iter().find(|&each| taken.insert(each)).unwrap_or(UNTOLD));
        }
        (found, is_guess)
    }

    /// Returns whether `get` can have observed `adder`: as the first element if `first` is None, else after `first`.
    fn may_be_seen(&self, get: usize, adder: u32, first: Option<u32>) -> bool {
        let Operations { deed, began, ended, .. } = self.operations;
        let (put, adder) = (self.put[began[get] as usize], adder as usize);
        began[adder] < ended[get]
            && match first {
                None if put == NEVER => true,
                None => deed[adder] == PUT && ended[adder] > began[put as usize],
                Some(UNTOLD) => true,
                Some(first) if deed[first as usize] == PUT => {
                    deed[adder] == APPEND && ended[adder] > began[first as usize]
                }
                Some(_) => deed[adder] == APPEND,
            }
    }

    /// Returns a result with each element replaced by the operation that added it.
    fn named(&self, answer: u32, adders: &[u32]) -> Vec<u32> {
        let mut adders = adders.iter().copied();
        let name = |&element: &u32| match *self.adders_of(element) {
            [] => UNTOLD,
            [only] => only,
            _ => adders.next().expect("each duplicate was matched"),
        };
        self.operations.lists.of(answer).iter().map(name).collect()
    }

    /// Returns an operation, and the operations that justify the match of its elements.
    fn proof(&self, operation: u32) -> Vec<u32> {
        let mut found = vec![operation];
        let number = operation as usize;
        if self.operations.deed[number] == GET {
            let seen = self.operations.lists.of(self.operations.answer[number]);
            let namesakes = seen.iter().map(|&element| self.adders_of(element)).filter(|adders| adders.len() > 1);
            found.extend(namesakes.flatten());
            if found.len() > 1 {
                let put = self.put[self.operations.began[number] as usize];
                found.extend(Some(put).filter(|&each| each != NEVER));
            }
        }
        found
    }
}
