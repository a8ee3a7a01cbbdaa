//! The sequential model of a priority queue or bag: a take may return any element of the lowest rank.

use std::collections::BTreeMap;

use super::contents::{ADD, TAKE};
use crate::monitors::{Object, Operations, NULL, UNKNOWN};

/// A pending take removes an element that is never observed again. It does not matter which one.
#[derive(Default)]
pub struct Pool {
    /// By value code: the number of results that will still return it, and its rank (UNKNOWN if it is absent).
    results_left: Vec<u32>,
    rank: Vec<u32>,
    /// By rank: the number of elements present, and how many of them are never observed again.
    by_rank: BTreeMap<u32, (u32, u32)>,
}

impl Object for Pool {
    /// The result is nondeterministic, so `replay` uses the recorded result instead.
    fn apply(&mut self, _: u8, _: u32, _: u32) -> Option<u32> {
        None
    }

    fn replay(&mut self, operations: &Operations, each: usize) -> bool {
        if self.rank.is_empty() {
            self.count_results(operations);
        }
        let (kind, result) = (operations.kind[each], operations.result[each]);
        if kind == ADD {
            self.add(operations.first[each] as usize, operations.second[each]);
            return operations.result_matches(each, Some(NULL));
        }
        let Some(mut lowest) = self.by_rank.first_entry() else { return operations.result_matches(each, Some(NULL)) };
        let (rank, (count, unseen)) = (*lowest.key(), lowest.get_mut());
        if operations.is_pending(each) {
            let takes = u32::from(kind == TAKE);
            if *unseen < takes {
                return false;
            }
            (*count, *unseen) = (*count - takes, *unseen - takes);
        } else {
            if self.rank.get(result as usize) != Some(&rank) {
                return false;
            }
            self.results_left[result as usize] -= 1;
            if kind == TAKE {
                *count -= 1;
                self.rank[result as usize] = UNKNOWN;
            } else {
                *unseen += u32::from(self.results_left[result as usize] == 0);
            }
        }
        if *count == 0 {
            lowest.remove();
        }
        true
    }
}

impl Pool {
    fn count_results(&mut self, operations: &Operations) {
        let results = || operations.result.iter().filter(|&&result| result != UNKNOWN);
        let codes = operations.first.iter().chain(results()).max().map_or(1, |&code| code as usize + 1);
        (self.results_left, self.rank) = (vec![0; codes], vec![UNKNOWN; codes]);
        results().for_each(|&result| self.results_left[result as usize] += 1);
    }

    fn add(&mut self, element: usize, rank: u32) {
        self.rank[element] = rank;
        let (count, unseen) = self.by_rank.entry(rank).or_default();
        *count += 1;
        *unseen += u32::from(self.results_left[element] == 0);
    }
}
