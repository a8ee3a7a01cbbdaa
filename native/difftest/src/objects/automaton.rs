//! A random automaton with a few states and calls. It may be nondeterministic, and calls may block.

use crate::object::{Call, Object};
use crate::rng::Rng;

pub const STATES: u32 = 4;

/// The possible outcomes, by operation kind and state.
pub struct Automaton(Vec<Vec<Vec<(u32, u32)>>>);

impl Automaton {
    pub fn generate(rng: &mut Rng) -> Self {
        let kinds = 0..2 + rng.below(3);
        let kind = |_| {
            let stays = rng.pick(&[0, 0, 50, 100]);
            (0..STATES).map(|state| outcomes(rng, state, stays)).collect()
        };
        Self(kinds.map(kind).collect())
    }
}

/// Draws the outcomes of one call. `stays` is the percentage that leave the state unchanged.
fn outcomes(rng: &mut Rng, state: u32, stays: u32) -> Vec<(u32, u32)> {
    let all = 0..rng.pick(&[0, 1, 1, 1, 1, 2]);
    all.map(|_| (if rng.chance(stays) { state } else { rng.below(STATES) }, rng.below(3))).collect()
}

impl Object for Automaton {
    type State = u32;

    fn outcomes(&self, &state: &u32, call: Call) -> Vec<(u32, u32)> {
        self.0[call.kind as usize][state as usize].clone()
    }

    fn draw(&self, rng: &mut Rng, _: &u32, _fresh: u32) -> Call {
        Call { kind: rng.below(self.0.len() as u32) as u8, first: 0, second: 0 }
    }

    fn wrong_result(&self, rng: &mut Rng, _: Call) -> u32 {
        rng.below(3)
    }
}
