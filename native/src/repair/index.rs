//! An index for finding the operations with a given effect that were open during a time interval.

use std::cell::RefCell;

use rustc_hash::FxHashMap;

use super::clause::Clause;
use super::order::CandidateOrder;
use super::{Poll, NONE};

/// Maximum number of pending operations per query, and of operations invoked after the current time.
const PENDING_MAX: usize = 16;
/// Maximum number of completed operations per query.
const COMPLETED_MAX: usize = 256;
/// Maximum number of entries that are sorted between two polls.
const SORT_CHUNK_MAX: usize = 1 << 16;

pub struct OperationIndex {
    /// Sorted triples: twice the key (plus 1 if pending), the invocation time, and the operation.
    entries: Vec<(i64, u32, u32)>,
    /// The running maximum of the completion times within each key.
    latest: Vec<u32>,
    /// For each key of pending operations, the entry before which all are in the order.
    next_unused: RefCell<FxHashMap<i64, usize>>,
}

impl OperationIndex {
    pub fn new<E>(keyed: Vec<(i64, u32)>, spans: &[(u32, u32)], poll: Poll<E>) -> Result<Self, E> {
        let entry = |(key, each): (i64, u32)| {
            let (began, ended) = spans[each as usize];
            (2 * key + i64::from(ended == NONE), began, each)
        };
        let mut entries: Vec<_> = keyed.into_iter().map(entry).collect();
        sort(&mut entries, poll)?;
        let mut latest = Vec::with_capacity(entries.len());
        for group in entries.chunk_by(|one, other| one.0 == other.0) {
            let mut last = 0;
            for &(_, _, each) in group {
                last = last.max(spans[each as usize].1);
                latest.push(last);
            }
        }
        Ok(OperationIndex { entries, latest, next_unused: RefCell::default() })
    }

    /// Returns the operations of `key` that were open during the interval. If truncated, marks the clause as heuristic.
    pub fn open_during(
        &self,
        key: i64,
        (since, until): (u32, u32),
        candidate: &CandidateOrder,
        clause: &mut Clause,
    ) -> Vec<u32> {
        let mut matches = vec![];
        for (key, limit) in [(2 * key, COMPLETED_MAX), (2 * key + 1, PENDING_MAX)] {
            let near = until.min(candidate.now());
            let middle = self.entries.partition_point(|&(other, began, _)| (other, began) <= (key, near));
            let mut later = (middle..self.entries.len())
                .take_while(|&at| self.entries[at].0 == key && self.entries[at].1 <= until)
                .map(|at| self.entries[at].2);
            let mut earlier = (0..middle)
                .rev()
                .take_while(|&at| self.entries[at].0 == key && self.latest[at] >= since)
                .map(|at| self.entries[at].2)
                .filter(|&each| candidate.ended(each) >= since);
            matches.extend(earlier.by_ref().take(limit).chain(later.by_ref().take(PENDING_MAX)));
            if earlier.chain(later).next().is_some() {
                clause.proof.push(NONE);
                if limit == PENDING_MAX {
                    matches.extend(self.oldest_unused(key, middle, candidate));
                }
            }
        }
        matches
    }

    /// Returns the oldest pending operation of `key`, before entry `until`, that is not in the order.
    fn oldest_unused(&self, key: i64, until: usize, candidate: &CandidateOrder) -> Option<u32> {
        let mut next_unused = self.next_unused.borrow_mut();
        let at = next_unused.entry(key).or_insert_with(|| self.entries.partition_point(|entry| entry.0 < key));
        while *at < until && candidate.position(self.entries[*at].2) != NONE {
            *at += 1;
        }
        (*at < until).then(|| self.entries[*at].2)
    }
}

/// Sorts by splitting at the median until the parts are short, so that an interrupt is noticed promptly.
fn sort<T: Ord, E>(entries: &mut [T], poll: Poll<E>) -> Result<(), E> {
    if entries.len() <= SORT_CHUNK_MAX {
        entries.sort_unstable();
        return Ok(());
    }
    poll()?;
    let (lower, _, higher) = entries.select_nth_unstable(entries.len() / 2);
    sort(lower, poll)?;
    sort(higher, poll)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_sort_is_correct_and_interruptible() {
        let mut entries: Vec<usize> = (0..5 * SORT_CHUNK_MAX).map(|at| at * 7919 % 10_007).collect();
        assert_eq!(sort(&mut entries, &mut || Err("enough")), Err("enough"));
        assert_eq!(sort(&mut entries, &mut || Ok::<(), ()>(())), Ok(()));
        assert!(entries.is_sorted());
    }
}
