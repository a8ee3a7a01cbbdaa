//! Bags, priority queues, queues and stacks.

use std::ops::Range;

use crate::monitors::containers::contents::{ADD, LOOK, TAKE};
use crate::monitors::{Operations, NULL};
use crate::object::{Call, Encoding, Object};
use crate::rng::Rng;

#[derive(Clone, PartialEq)]
pub enum Container {
    Bag,
    PriorityQueue,
    Queue,
    Stack,
}

impl Container {
    /// Returns the indices of the elements that a take may return.
    fn next(&self, elements: &[u32]) -> Range<usize> {
        match self {
            Self::Queue => 0..1,
            Self::Stack => elements.len() - 1..elements.len(),
            _ => 0..elements.partition_point(|&each| self.rank(each) == self.rank(elements[0])),
        }
    }

    /// Returns an element's rank in a priority queue. Some elements share a rank.
    fn rank(&self, element: u32) -> u32 {
        if *self == Self::PriorityQueue {
            element * 3 % 5
        } else {
            0
        }
    }
}

impl Object for Container {
    /// The elements: in insertion order for a queue or stack, and otherwise by rank.
    type State = Vec<u32>;

    fn outcomes(&self, state: &Vec<u32>, call: Call) -> Vec<(Vec<u32>, u32)> {
        if call.kind == ADD {
            let mut after = [&state[..], &[call.first]].concat();
            if matches!(self, Self::Bag | Self::PriorityQueue) {
                after.sort_by_key(|&each| (self.rank(each), each));
            }
            return vec![(after, NULL)];
        }
        if state.is_empty() {
            return vec![(vec![], NULL)];
        }
        let after =
            |at: usize| if call.kind == LOOK { state.clone() } else { [&state[..at], &state[at + 1..]].concat() };
        self.next(state).map(|at| (after(at), state[at])).collect()
    }

    fn draw(&self, rng: &mut Rng, state: &Vec<u32>, fresh: u32) -> Call {
        let looks = if fresh.is_multiple_of(3) { 40 } else { 10 };
        let kind = if rng.chance(if state.len() < 2 { 60 } else { 40 }) {
            ADD
        } else if rng.chance(looks) {
            LOOK
        } else {
            TAKE
        };
        let is_unusual = fresh == 4 && rng.chance(1); // null, or a possible duplicate
        let first = if kind != ADD {
            0
        } else if is_unusual {
            rng.below(fresh)
        } else {
            fresh
        };
        Call { kind, first, second: self.rank(first) }
    }

    fn wrong_result(&self, rng: &mut Rng, call: Call) -> u32 {
        if call.kind == ADD && rng.chance(95) {
            NULL
        } else {
            rng.below(8)
        }
    }

    fn encodings(&self, _kind: u8) -> [Encoding; 3] {
        [Encoding::Value, Encoding::Number, Encoding::Value]
    }

    fn undecided_percent_max(&self) -> u64 {
        1
    }

    /// Peeks and empty results change nothing, and other elements do not affect the counterexample `core`.
    fn is_independent(&self, operations: &Operations, each: usize, core: &[u32]) -> bool {
        let element =
            |each: usize| if operations.kind[each] == ADD { operations.first[each] } else { operations.result[each] };
        let is_known = !operations.is_pending(each) || operations.kind[each] == ADD;
        let is_pure = operations.kind[each] == LOOK || element(each) == NULL;
        is_known && (is_pure || core.iter().all(|&other| element(other as usize) != element(each)))
    }
}
