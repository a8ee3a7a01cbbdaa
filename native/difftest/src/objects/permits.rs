//! A semaphore.

use crate::dice::Dice;
use crate::monitors::permits::{GIVE, LOOK, TAKE};
use crate::object::{Call, Object};

#[derive(Clone)]
pub struct Permits {
    pub permits: u32,
    /// Whether a call that cannot succeed is rejected instead of blocking.
    pub refuses: bool,
}

impl Object for Permits {
    type State = u32;

    fn outcomes(&self, &taken: &u32, call: Call) -> Vec<(u32, u32)> {
        vec![match call.deed {
            TAKE if taken < self.permits => (taken + 1, 1),
            GIVE if taken > 0 => (taken - 1, 1),
            LOOK => (taken, taken),
            _ => (taken, 0),
        }]
    }

    fn draw(&self, dice: &mut Dice, _taken: &u32, _fresh: u32) -> Call {
        let deeds = if self.refuses && self.permits == 1 { 3 } else { 2 };
        Call { deed: [TAKE, GIVE, LOOK][dice.below(deeds) as usize], first: 0, second: 0 }
    }

    fn lie(&self, dice: &mut Dice, _call: Call) -> u32 {
        if self.refuses {
            dice.below(2)
        } else {
            1
        }
    }

    fn waits(&self, answer: u32) -> bool {
        !self.refuses && answer == 0
    }

    /// With several permits, the monitor has to guess which clients held them when a take was rejected.
    fn open_max(&self) -> u64 {
        if self.refuses && self.permits > 1 {
            15
        } else {
            0
        }
    }

    fn size(&self) -> u32 {
        self.permits
    }
}
