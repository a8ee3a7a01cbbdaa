//! A semaphore.

use crate::monitors::permits::{GIVE, LOOK, TAKE};
use crate::object::{Call, Object};
use crate::rng::Rng;

#[derive(Clone)]
pub struct Permits {
    pub permits: u32,
    /// Whether a call that cannot succeed is rejected instead of blocking.
    pub rejects: bool,
}

impl Object for Permits {
    type State = u32;

    fn outcomes(&self, &taken: &u32, call: Call) -> Vec<(u32, u32)> {
        vec![match call.kind {
            TAKE if taken < self.permits => (taken + 1, 1),
            GIVE if taken > 0 => (taken - 1, 1),
            LOOK => (taken, taken),
            _ => (taken, 0),
        }]
    }

    fn draw(&self, rng: &mut Rng, _taken: &u32, _fresh: u32) -> Call {
        let kinds = if self.rejects && self.permits == 1 { 3 } else { 2 };
        Call { kind: [TAKE, GIVE, LOOK][rng.below(kinds) as usize], first: 0, second: 0 }
    }

    fn wrong_result(&self, rng: &mut Rng, _call: Call) -> u32 {
        if self.rejects {
            rng.below(2)
        } else {
            1
        }
    }

    fn blocks(&self, result: u32) -> bool {
        !self.rejects && result == 0
    }

    /// With several permits, the monitor has to guess which clients held them when a take was rejected.
    fn undecided_percent_max(&self) -> u64 {
        if self.rejects && self.permits > 1 {
            15
        } else {
            0
        }
    }

    fn size(&self) -> u32 {
        self.permits
    }
}
