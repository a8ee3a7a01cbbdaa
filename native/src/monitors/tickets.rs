//! Linearizability monitor for a fetch-and-increment counter from 0: `TAKE` increments it and `LOOK` reads it.
//!
//! The take that returns ticket k has rank 2k + 1, and a read of k has rank 2k. Tickets that no completed take returned
//! are assigned to pending takes, the smallest ticket to the earliest take.
//!
//! Cost: O(operations).

use super::ranks::{order_by_rank, Inversion};
use super::{Decision, Object, Operations, NEVER};

pub const TAKE: u8 = 0;
pub const LOOK: u8 = 1;

/// The sequential model: the next ticket.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Tickets(u32);

impl Object for Tickets {
    fn apply(&mut self, kind: u8, _: u32, _: u32) -> Option<u32> {
        let next = self.0;
        self.0 += u32::from(kind == TAKE);
        Some(next)
    }
}

pub fn decide(operations: &Operations) -> Decision {
    let completed = || (0..operations.len()).filter(|&each| !operations.is_pending(each));
    let is_take = |each: usize| operations.kind[each] == TAKE;
    let Some(highest) = completed().max_by_key(|&each| (operations.result[each], is_take(each))) else {
        return Decision::Order(vec![]);
    };
    let needed = operations.result[highest] as usize;
    if needed > operations.len() {
        return Decision::Core(vec![highest as u32]);
    }
    let mut taker = vec![NEVER; needed + 1];
    for each in completed().filter(|&each| is_take(each)) {
        let before = std::mem::replace(&mut taker[operations.result[each] as usize], each as u32);
        if before != NEVER {
            return Decision::Core(vec![before, each as u32]);
        }
    }
    let mut pending = (0..operations.len()).filter(|&each| operations.is_pending(each) && is_take(each));
    for slot in taker[..needed].iter_mut().filter(|each| **each == NEVER) {
        match pending.next() {
            Some(each) => *slot = each as u32,
            None => return Decision::Core(vec![highest as u32]),
        }
    }
    let mut rank = vec![NEVER; operations.len()];
    completed().for_each(|each| rank[each] = 2 * operations.result[each]);
    (0..)
        .zip(&taker)
        .filter(|&(_, &each)| each != NEVER)
        .for_each(|(ticket, &each)| rank[each as usize] = 2 * ticket + 1);
    match order_by_rank(operations, &rank, 2 * needed + 2) {
        Ok(order) => Decision::Order(order),
        Err(Inversion(first, second)) => Decision::Core(core(operations, first, second)),
    }
}

/// Returns the core of an inversion. If its second take is pending, adds the earlier operations with high results.
fn core(operations: &Operations, first: u32, second: u32) -> Vec<u32> {
    if !operations.is_pending(second as usize) {
        return vec![first, second];
    }
    let result = |each: u32| operations.result[each as usize];
    let higher =
        |&each: &u32| each == first || (!operations.is_pending(each as usize) && result(each) >= result(first));
    (0..second).filter(higher).collect()
}
