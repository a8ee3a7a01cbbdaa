//! A random automaton with a few states and calls. It may be nondeterministic, and calls may block.

use crate::dice::Dice;
use crate::object::{Call, Object};

pub const STATES: u32 = 4;

/// The possible outcomes, by operation kind and state.
pub struct Automaton(Vec<Vec<Vec<(u32, u32)>>>);

impl Automaton {
    pub fn drawn(dice: &mut Dice) -> Self {
        let deeds = 0..2 + dice.below(3);
        let deed = |_| {
            let stays = dice.pick(&[0, 0, 50, 100]);
            (0..STATES).map(|state| outcomes(dice, state, stays)).collect()
        };
        Self(deeds.map(deed).collect())
    }
}

/// Draws the outcomes of one call. `stays` is the percentage that leave the state unchanged.
fn outcomes(dice: &mut Dice, state: u32, stays: u32) -> Vec<(u32, u32)> {
    let all = 0..dice.pick(&[0, 1, 1, 1, 1, 2]);
    all.map(|_| (if dice.chance(stays) { state } else { dice.below(STATES) }, dice.below(3))).collect()
}

impl Object for Automaton {
    type State = u32;

    fn outcomes(&self, &state: &u32, call: Call) -> Vec<(u32, u32)> {
        self.0[call.deed as usize][state as usize].clone()
    }

    fn draw(&self, dice: &mut Dice, _: &u32, _fresh: u32) -> Call {
        Call { deed: dice.below(self.0.len() as u32) as u8, first: 0, second: 0 }
    }

    fn lie(&self, dice: &mut Dice, _: Call) -> u32 {
        dice.below(3)
    }
}
