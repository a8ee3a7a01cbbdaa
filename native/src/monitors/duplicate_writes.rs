//! Linearizability of a register to which the same value is written more than once.
//!
//! Uses real-time order to find the writes that each read can have observed: none that began after the read, and none
//! that was certainly overwritten before it. Each matching of reads with writes is then checked with `unique_writes`.
//! If there are more than `MATCHINGS_MAX` matchings, only the most likely one is tried. A linearization is then still
//! valid, but a refutation is discarded.
//!
//! Cost: O(operations) for each matching.

use super::register_ops::{observed_value, written_value, CAS, SWAP, WRITE};
use super::unique_writes::UniqueWrites;
use super::{failed_cas, Decision, Operations, NEVER, NULL};
use crate::counting_sort::counting_sort;

/// The maximum number of matchings to try.
const MATCHINGS_MAX: usize = 64;

pub fn decide(operations: &Operations) -> Decision {
    let writers = Writers::of(operations);
    let (relabeled, ambiguous) = writers.relabel();
    let matchings = ambiguous.iter().try_fold(1, |matchings, (_, seen)| {
        Some(matchings * seen.len()).filter(|&matchings| matchings <= MATCHINGS_MAX)
    });
    let mut core = vec![];
    for matching in 0..matchings.unwrap_or(1) {
        let candidate = apply_matching(relabeled.clone(), &ambiguous, matching);
        match UniqueWrites::of(&candidate).expect("relabeled values are unique").order() {
            Ok(order) => {
                return failed_cas::insert_failed_cas(operations, order).map_or(Decision::Undecided, Decision::Order)
            }
            Err(_) if matchings.is_none() => return Decision::Undecided,
            Err(more) => core.extend(more),
        }
    }
    Decision::core(writers.proof(core))
}

/// An operation and the values that it can have observed, most likely first.
type Ambiguity = (u32, Vec<u32>);

/// Returns the operations under the matching with this index.
fn apply_matching(mut operations: Operations, ambiguous: &[Ambiguity], mut matching: usize) -> Operations {
    for (each, values) in ambiguous {
        set_observed(&mut operations, *each as usize, values[matching % values.len()]);
        matching /= values.len();
    }
    operations
}

/// Sets the value that an operation observed. A `CAS` that wrote back its expected value still does.
fn set_observed(operations: &mut Operations, each: usize, value: u32) {
    if operations.kind[each] != CAS {
        operations.result[each] = value;
        return;
    }
    if operations.first[each] == operations.second[each] {
        operations.second[each] = value;
    }
    operations.first[each] = value;
}

struct Writers<'a> {
    operations: &'a Operations,
    /// The completed writes grouped by value, in invocation order, and the offsets of the groups.
    by_value: (Vec<u32>, Vec<u32>),
    /// The running maximum of the completions within each group.
    ended: Vec<u32>,
    /// The pending writes grouped by value, and the offsets of the groups.
    pending: (Vec<u32>, Vec<u32>),
    /// For each position, the last-invoked write among those completed by then, or NEVER.
    last: Vec<u32>,
}

impl<'a> Writers<'a> {
    fn of(operations: &'a Operations) -> Self {
        let numbers = || 0..operations.len();
        let mentioned =
            numbers().flat_map(|each| [written_value(operations, each), observed_value(operations, each)]).flatten();
        let writes = numbers().filter_map(|each| Some((written_value(operations, each)? as usize, each as u32)));
        let is_pending = |&(_, each): &(usize, u32)| operations.is_pending(each as usize);
        let completed = writes.clone().filter(|write| !is_pending(write));
        let values = mentioned.max().unwrap_or(NULL) as usize + 1;
        let (by_value, pending) =
            (counting_sort(completed.clone(), values), counting_sort(writes.filter(is_pending), values));
        let mut ended: Vec<u32> = by_value.0.iter().map(|&each| operations.ended[each as usize]).collect();
        for writers in by_value.1.windows(2) {
            let writers = &mut ended[writers[0] as usize..writers[1] as usize];
            (1..writers.len()).for_each(|at| writers[at] = writers[at].max(writers[at - 1]));
        }
        let mut last = vec![NEVER; operations.latest() as usize + 1];
        completed.for_each(|(_, each)| last[operations.ended[each as usize] as usize] = each);
        for position in 1..last.len() {
            let (before, here) = (last[position - 1], last[position]);
            last[position] = if here == NEVER || before == NEVER { before.min(here) } else { before.max(here) };
        }
        Self { operations, by_value, ended, pending, last }
    }

    /// Relabels write i to write the value i + 1. Also returns the operations that have several possible writers.
    fn relabel(&self) -> (Operations, Vec<Ambiguity>) {
        let (mut relabeled, mut ambiguous) = (self.operations.clone(), vec![]);
        for each in 0..relabeled.len() {
            match relabeled.kind[each] {
                WRITE | SWAP => relabeled.first[each] = each as u32 + 1,
                CAS if written_value(self.operations, each).is_some() => {
                    (relabeled.first[each], relabeled.second[each]) = (0, each as u32 + 1)
                }
                _ => {}
            }
            let Some(value) = observed_value(self.operations, each) else { continue };
            let seen = self.seen_by(each, value);
            set_observed(&mut relabeled, each, *seen.first().unwrap_or(&(self.operations.len() as u32 + 1)));
            if seen.len() > 1 {
                ambiguous.push((each as u32, seen));
            }
        }
        (relabeled, ambiguous)
    }

    /// Returns the relabeled values of the writes of `value` that an operation can have observed, most likely first.
    /// Stops after `MATCHINGS_MAX + 1`.
    fn seen_by(&self, each: usize, value: u32) -> Vec<u32> {
        let operations = self.operations;
        let last = self.last[operations.began[each] as usize];
        let since = if last == NEVER { 0 } else { operations.began[last as usize] };
        let is_invoked_in_time = |&writer: &u32| operations.began[writer as usize] < operations.ended[each];
        let (writers, ended) = (group(&self.by_value, value), &self.ended[self.by_value.1[value as usize] as usize..]);
        let recent = (0..writers.partition_point(is_invoked_in_time))
            .rev()
            .take_while(|&at| ended[at] >= since)
            .map(|at| writers[at]);
        let recent = recent.filter(|&writer| operations.ended[writer as usize] >= since);
        let start = (value == NULL && since == 0).then_some(0);
        let pending = group(&self.pending, value).iter().copied().take_while(is_invoked_in_time);
        let others = |&writer: &u32| writer as usize != each;
        let completed_writers = recent.filter(others).map(|writer| writer + 1).chain(start);
        completed_writers.chain(pending.filter(others).map(|writer| writer + 1)).take(MATCHINGS_MAX + 1).collect()
    }

    /// Returns the core plus the writes that rule out other matchings; everything if there is a `CAS` or `SWAP`.
    fn proof(&self, core: Vec<u32>) -> Vec<u32> {
        let operations = self.operations;
        if operations.kind.iter().any(|&kind| kind == CAS || kind == SWAP) {
            return (0..operations.len() as u32).collect();
        }
        let mut all = core.clone();
        for &each in &core {
            let Some(value) = observed_value(operations, each as usize) else { continue };
            let is_invoked_in_time =
                |&&writer: &&u32| operations.began[writer as usize] < operations.ended[each as usize];
            all.extend(group(&self.by_value, value).iter().take_while(is_invoked_in_time));
            all.extend(Some(self.last[operations.began[each as usize] as usize]).filter(|&last| last != NEVER));
        }
        all
    }
}

/// Returns one group from the output of a counting sort.
fn group((items, starts): &(Vec<u32>, Vec<u32>), number: u32) -> &[u32] {
    &items[starts[number as usize] as usize..starts[number as usize + 1] as usize]
}
