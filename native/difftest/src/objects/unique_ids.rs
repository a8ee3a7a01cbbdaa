//! A generator of a few unique ids. The issued ids are stored as a bit mask.

use crate::monitors::unique_ids::TAKE;
use crate::object::{Call, Object};
use crate::rng::Rng;

#[derive(Clone)]
pub struct UniqueIds;

const IDS: u32 = 7;

impl Object for UniqueIds {
    type State = u32;

    /// A call may also have no effect, in which case it never returns.
    fn outcomes(&self, &issued: &u32, _: Call) -> Vec<(u32, u32)> {
        (0..IDS).filter(|id| issued >> id & 1 == 0).map(|id| (issued | 1 << id, id)).chain([(issued, IDS)]).collect()
    }

    fn blocks(&self, result: u32) -> bool {
        result == IDS
    }

    fn draw(&self, _: &mut Rng, _: &u32, _fresh: u32) -> Call {
        Call { kind: TAKE, first: 0, second: 0 }
    }
}
