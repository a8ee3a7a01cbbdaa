//! A log.

use crate::dice::Dice;
use crate::monitors::log::{APPEND, READ};
use crate::object::{Call, Object};

#[derive(Clone)]
pub struct Log {
    /// The number of distinct entries. Below 10 they repeat; otherwise each is fresh.
    pub entries: u32,
}

impl Object for Log {
    type State = Vec<u32>;

    fn outcomes(&self, log: &Vec<u32>, call: Call) -> Vec<(Vec<u32>, u32)> {
        vec![match call.deed {
            APPEND => ([log, &[call.first][..]].concat(), log.len() as u32),
            _ => (log.clone(), log.get(call.first as usize).copied().unwrap_or(0)),
        }]
    }

    fn draw(&self, dice: &mut Dice, _: &Self::State, fresh: u32) -> Call {
        let entry = if self.entries < 10 { 1 + dice.below(self.entries) } else { fresh };
        let deed = [APPEND, READ][dice.below(2) as usize];
        Call { deed, first: if deed == APPEND { entry } else { dice.below(5) }, second: 0 }
    }
}
