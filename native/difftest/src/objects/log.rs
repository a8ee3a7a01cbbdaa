//! A log.

use crate::monitors::log::{APPEND, READ};
use crate::object::{Call, Object};
use crate::rng::Rng;

#[derive(Clone)]
pub struct Log {
    /// The number of distinct entries. Below 10 they repeat; otherwise each is fresh.
    pub entries: u32,
}

impl Object for Log {
    type State = Vec<u32>;

    fn outcomes(&self, log: &Vec<u32>, call: Call) -> Vec<(Vec<u32>, u32)> {
        vec![match call.kind {
            APPEND => ([log, &[call.first][..]].concat(), log.len() as u32),
            _ => (log.clone(), log.get(call.first as usize).copied().unwrap_or(0)),
        }]
    }

    fn draw(&self, rng: &mut Rng, _: &Self::State, fresh: u32) -> Call {
        let entry = if self.entries < 10 { 1 + rng.below(self.entries) } else { fresh };
        let kind = [APPEND, READ][rng.below(2) as usize];
        Call { kind, first: if kind == APPEND { entry } else { rng.below(5) }, second: 0 }
    }
}
