//! A grow-only set, stored as a bit mask.

use super::lists::Codes;
use crate::monitors::growing_set::{ADD, LOOK};
use crate::monitors::lists::Lists;
use crate::object::{Call, Encoding, Object};
use crate::rng::Rng;

#[derive(Clone, Default)]
pub struct GrowingSet {
    codes: Codes,
}

const ELEMENTS: u32 = 6;

impl Object for GrowingSet {
    type State = u32;

    fn outcomes(&self, &set: &u32, call: Call) -> Vec<(u32, u32)> {
        vec![if call.kind == ADD { (set | 1 << call.first, 0) } else { (set, self.codes.of(elements(set))) }]
    }

    fn draw(&self, rng: &mut Rng, _set: &u32, _fresh: u32) -> Call {
        let kind = [ADD, LOOK][rng.below(2) as usize];
        Call { kind, first: if kind == ADD { rng.below(ELEMENTS) } else { 0 }, second: 0 }
    }

    fn wrong_result(&self, rng: &mut Rng, call: Call) -> u32 {
        if call.kind == LOOK {
            self.codes.of(elements(rng.below(2 << ELEMENTS) & rng.below(2 << ELEMENTS)))
        } else {
            0
        }
    }

    fn encodings(&self, kind: u8) -> [Encoding; 3] {
        [Encoding::Value, Encoding::Number, if kind == LOOK { Encoding::List } else { Encoding::Value }]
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
