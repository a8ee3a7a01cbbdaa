//! An increment-only counter.

use crate::monitors::counter::{ADD, LOOK};
use crate::object::{Call, Object};
use crate::rng::Rng;

#[derive(Clone)]
pub struct Counter;

impl Object for Counter {
    type State = u32;

    fn outcomes(&self, &count: &u32, call: Call) -> Vec<(u32, u32)> {
        vec![if call.kind == ADD { (count + 1, 0) } else { (count, count) }]
    }

    fn draw(&self, rng: &mut Rng, _count: &u32, _fresh: u32) -> Call {
        Call { kind: [ADD, LOOK][rng.below(2) as usize], first: 0, second: 0 }
    }

    fn wrong_result(&self, rng: &mut Rng, call: Call) -> u32 {
        if call.kind == LOOK {
            rng.below(6)
        } else {
            0
        }
    }
}
