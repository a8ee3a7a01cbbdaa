//! The sequential model of a priority queue or bag: a take may return any element of the lowest rank.

use std::collections::BTreeMap;

use super::contents::{ADD, TAKE};
use crate::monitors::{Object, Operations, NULL, UNTOLD};

/// A pending take removes an element that is never observed again. It does not matter which one.
#[derive(Default)]
pub struct Pool {
    /// By value code: the number of results that will still return it, and its rank (UNKNOWN if it is absent).
    shown: Vec<u32>,
    rank: Vec<u32>,
    /// By rank: the number of elements present, and how many of them are never observed again.
    waiting: BTreeMap<u32, (u32, u32)>,
}

impl Object for Pool {
    /// The result is nondeterministic, so `replay` uses the recorded result instead.
    fn answer(&mut self, _: u8, _: u32, _: u32) -> Option<u32> {
        None
    }

    fn does(&mut self, operations: &Operations, each: usize) -> bool {
        if self.rank.is_empty() {
            self.learn(operations);
        }
        let (deed, answer) = (operations.deed[each], operations.answer[each]);
        if deed == ADD {
            self.add(operations.first[each] as usize, operations.second[each]);
            return operations.may_answer(each, Some(NULL));
        }
        let Some(mut lowest) = self.waiting.first_entry() else { return operations.may_answer(each, Some(NULL)) };
        let (rank, (count, unseen)) = (*lowest.key(), lowest.get_mut());
        if operations.is_pending(each) {
            let takes = u32::from(deed == TAKE);
            if *unseen < takes {
                return false;
            }
            (*count, *unseen) = (*count - takes, *unseen - takes);
        } else {
            if self.rank.get(answer as usize) != Some(&rank) {
                return false;
            }
            self.shown[answer as usize] -= 1;
            if deed == TAKE {
                *count -= 1;
                self.rank[answer as usize] = UNTOLD;
            } else {
                *unseen += u32::from(self.shown[answer as usize] == 0);
            }
        }
        if *count == 0 {
            lowest.remove();
        }
        true
    }
}

impl Pool {
    fn learn(&mut self, operations: &Operations) {
        let known = || operations.answer.iter().filter(|&&answer| answer != UNTOLD);
        let codes = operations.first.iter().chain(known()).max().map_or(1, |&code| code as usize + 1);
        (self.shown, self.rank) = (vec![0; codes], vec![UNTOLD; codes]);
        known().for_each(|&answer| self.shown[answer as usize] += 1);
    }

    fn add(&mut self, element: usize, rank: u32) {
        self.rank[element] = rank;
        let (count, unseen) = self.waiting.entry(rank).or_default();
        *count += 1;
        *unseen += u32::from(self.shown[element] == 0);
    }
}
