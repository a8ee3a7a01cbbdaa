//! Tickets: `TAKE` answers the next number and leaves one more, `LOOK` answers it and leaves it; the first is 0.
//!
//! Ticket k has rank 2k + 1, and whoever saw that it was the next one 2k. Numbers that nobody is known to have taken went to
//! those who never heard their answer, the smallest to the earliest.

use super::ranks::{by_rank, Reversed};
use super::{Decision, Object, Operations, NEVER};

pub const TAKE: u8 = 0;
pub const LOOK: u8 = 1;

/// The sequential model: the next ticket.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Tickets(u32);

impl Object for Tickets {
    fn answer(&mut self, deed: u8, _: u32, _: u32) -> Option<u32> {
        let next = self.0;
        self.0 += u32::from(deed == TAKE);
        Some(next)
    }
}

pub fn decide(operations: &Operations) -> Decision {
    let told = || (0..operations.len()).filter(|&each| !operations.is_pending(each));
    let is_take = |each: usize| operations.deed[each] == TAKE;
    let Some(highest) = told().max_by_key(|&each| (operations.answer[each], is_take(each))) else {
        return Decision::Order(vec![]);
    };
    let needed = operations.answer[highest] as usize;
    if needed > operations.len() {
        return Decision::Core(vec![highest as u32]);
    }
    let mut taker = vec![NEVER; needed + 1];
    for each in told().filter(|&each| is_take(each)) {
        let before = std::mem::replace(&mut taker[operations.answer[each] as usize], each as u32);
        if before != NEVER {
            return Decision::Core(vec![before, each as u32]);
        }
    }
    let mut unheard = (0..operations.len()).filter(|&each| operations.is_pending(each) && is_take(each));
    for nobody in taker[..needed].iter_mut().filter(|each| **each == NEVER) {
        match unheard.next() {
            Some(each) => *nobody = each as u32,
            None => return Decision::Core(vec![highest as u32]),
        }
    }
    let mut rank = vec![NEVER; operations.len()];
    told().for_each(|each| rank[each] = 2 * operations.answer[each]);
    (0..)
        .zip(&taker)
        .filter(|(_, &each)| each != NEVER)
        .for_each(|(ticket, &each)| rank[each as usize] = 2 * ticket + 1);
    match by_rank(operations, &rank, 2 * needed + 2) {
        Ok(order) => Decision::Order(order),
        Err(Reversed(first, second)) => Decision::Core(core(operations, first, second)),
    }
}

/// Returns the core of an inversion. If its second take is pending, adds the earlier operations with high results.
fn core(operations: &Operations, first: u32, second: u32) -> Vec<u32> {
    if !operations.is_pending(second as usize) {
        return vec![first, second];
    }
    let answer = |each: u32| operations.answer[each as usize];
    let higher =
        |&each: &u32| each == first || (!operations.is_pending(each as usize) && answer(each) >= answer(first));
    (0..second).filter(higher).collect()
}
