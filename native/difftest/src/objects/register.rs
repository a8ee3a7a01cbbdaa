//! A register.

use crate::dice::Dice;
use crate::monitors::cell::{CAS, READ, SWAP, WRITE};
use crate::object::{Call, Object, Told};

#[derive(Clone)]
pub struct Register {
    /// The number of distinct values. Below 10 they repeat; otherwise each is fresh.
    pub values: u32,
    /// The operation kinds besides reads and writes.
    pub deeds: &'static [u8],
}

impl Object for Register {
    type State = u32;

    fn outcomes(&self, &held: &u32, call: Call) -> Vec<(u32, u32)> {
        vec![match call.deed {
            READ => (held, held),
            WRITE => (call.first, 0),
            SWAP => (call.first, held),
            _ if held == call.first => (call.second, 1),
            _ => (held, 0),
        }]
    }

    fn draw(&self, dice: &mut Dice, &held: &u32, fresh: u32) -> Call {
        let new = if self.values < 10 { dice.below(self.values + 1) } else { fresh };
        let deeds = [&[READ, READ, WRITE, WRITE], self.deeds].concat();
        match deeds[dice.below(deeds.len() as u32) as usize] {
            CAS if dice.chance(70) => Call { deed: CAS, first: held, second: new },
            CAS => Call { deed: CAS, first: dice.below(6), second: new },
            READ => Call { deed: READ, first: 0, second: 0 },
            deed => Call { deed, first: new, second: 0 },
        }
    }

    fn lie(&self, dice: &mut Dice, call: Call) -> u32 {
        match call.deed {
            _ if dice.chance(5) => dice.below(3),
            WRITE => 0,
            CAS => dice.below(2),
            _ => dice.below(6),
        }
    }

    fn tells(&self, deed: u8) -> [Told; 3] {
        [Told::Value, Told::Value, if deed == CAS { Told::Number } else { Told::Value }]
    }
}

/// Values for `Register::kinds`.
pub const CELL: &[u8] = &[];
pub const CHAINS: &[u8] = &[CAS, CAS, SWAP];
