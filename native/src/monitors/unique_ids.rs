//! Linearizability monitor for an id generator: each `TAKE` must return a new id. Pending takes are ignored.
//!
//! Cost: O(operations).

use super::{Decision, Object, Operations, NEVER};

pub const TAKE: u8 = 0;

/// The sequential model: the ids issued so far. It cannot predict the next id, so it accepts any new one.
#[derive(Default)]
pub struct UniqueIds(Vec<bool>);

impl Object for UniqueIds {
    fn apply(&mut self, _: u8, _: u32, _: u32) -> Option<u32> {
        None
    }

    fn replay(&mut self, operations: &Operations, each: usize) -> bool {
        if operations.is_pending(each) {
            return true;
        }
        let id = operations.result[each] as usize;
        self.0.resize(self.0.len().max(id + 1), false);
        !std::mem::replace(&mut self.0[id], true)
    }
}

pub fn decide(operations: &Operations) -> Decision {
    let completed = (0..operations.len() as u32).filter(|&each| !operations.is_pending(each as usize));
    let mut owner = vec![];
    for each in completed.clone() {
        let id = operations.result[each as usize] as usize;
        owner.resize(owner.len().max(id + 1), NEVER);
        let before = std::mem::replace(&mut owner[id], each);
        if before != NEVER {
            return Decision::Core(vec![before, each]);
        }
    }
    Decision::Order(completed.collect())
}
