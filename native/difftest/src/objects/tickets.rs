//! A fetch-and-increment counter.

use crate::monitors::tickets;
use crate::object::{Call, Object};
use crate::rng::Rng;

#[derive(Clone)]
pub struct Tickets;

impl Object for Tickets {
    type State = u32;

    fn outcomes(&self, &next: &u32, call: Call) -> Vec<(u32, u32)> {
        vec![(next + u32::from(call.kind == tickets::TAKE), next)]
    }

    fn draw(&self, rng: &mut Rng, _: &Self::State, _fresh: u32) -> Call {
        Call { kind: if rng.chance(70) { tickets::TAKE } else { tickets::LOOK }, first: 0, second: 0 }
    }
}
