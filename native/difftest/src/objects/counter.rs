//! An increment-only counter.

use crate::dice::Dice;
use crate::monitors::counter::{ADD, LOOK};
use crate::object::{Call, Object};

#[derive(Clone)]
pub struct Counter;

impl Object for Counter {
    type State = u32;

    fn outcomes(&self, &count: &u32, call: Call) -> Vec<(u32, u32)> {
        vec![if call.deed == ADD { (count + 1, 0) } else { (count, count) }]
    }

    fn draw(&self, dice: &mut Dice, _count: &u32, _fresh: u32) -> Call {
        Call { deed: [ADD, LOOK][dice.below(2) as usize], first: 0, second: 0 }
    }

    fn lie(&self, dice: &mut Dice, call: Call) -> u32 {
        if call.deed == LOOK {
            dice.below(6)
        } else {
            0
        }
    }
}
