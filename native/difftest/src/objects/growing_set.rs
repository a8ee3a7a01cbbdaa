//! A grow-only set, stored as a bit mask.

use super::lists::Codes;
use crate::dice::Dice;
use crate::monitors::growing_set::{ADD, LOOK};
use crate::monitors::lists::Lists;
use crate::object::{Call, Object, Told};

#[derive(Clone, Default)]
pub struct GrowingSet {
    codes: Codes,
}

const ELEMENTS: u32 = 6;

impl Object for GrowingSet {
    type State = u32;

    fn outcomes(&self, &set: &u32, call: Call) -> Vec<(u32, u32)> {
        vec![if call.deed == ADD { (set | 1 << call.first, 0) } else { (set, self.codes.of(elements(set))) }]
    }

    fn draw(&self, dice: &mut Dice, _set: &u32, _fresh: u32) -> Call {
        let deed = [ADD, LOOK][dice.below(2) as usize];
        Call { deed, first: if deed == ADD { dice.below(ELEMENTS) } else { 0 }, second: 0 }
    }

    fn lie(&self, dice: &mut Dice, call: Call) -> u32 {
        if call.deed == LOOK {
            self.codes.of(elements(dice.below(2 << ELEMENTS) & dice.below(2 << ELEMENTS)))
        } else {
            0
        }
    }

    fn tells(&self, deed: u8) -> [Told; 3] {
        [Told::Value, Told::Number, if deed == LOOK { Told::List } else { Told::Value }]
    }

    fn lists(&self) -> Lists {
        self.codes.lists()
    }
}

/// Returns the elements of a mask. A bit beyond `ELEMENTS` produces an invalid result with a duplicate.
fn elements(set: u32) -> Vec<u32> {
    let twice = [0; 2].into_iter().filter(|_| set >> ELEMENTS != 0);
    (0..ELEMENTS).filter(|element| set >> element & 1 == 1).chain(twice).collect()
}
