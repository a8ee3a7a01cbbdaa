//! A register.

use crate::monitors::register_ops::{CAS, READ, SWAP, WRITE};
use crate::object::{Call, Encoding, Object};
use crate::rng::Rng;

#[derive(Clone)]
pub struct Register {
    /// The number of distinct values. Below 10 they repeat; otherwise each is fresh.
    pub values: u32,
    /// The operation kinds besides reads and writes.
    pub kinds: &'static [u8],
}

impl Object for Register {
    type State = u32;

    fn outcomes(&self, &value: &u32, call: Call) -> Vec<(u32, u32)> {
        vec![match call.kind {
            READ => (value, value),
            WRITE => (call.first, 0),
            SWAP => (call.first, value),
            _ if value == call.first => (call.second, 1),
            _ => (value, 0),
        }]
    }

    fn draw(&self, rng: &mut Rng, &value: &u32, fresh: u32) -> Call {
        let new = if self.values < 10 { rng.below(self.values + 1) } else { fresh };
        let kinds = [&[READ, READ, WRITE, WRITE], self.kinds].concat();
        match kinds[rng.below(kinds.len() as u32) as usize] {
            CAS if rng.chance(70) => Call { kind: CAS, first: value, second: new },
            CAS => Call { kind: CAS, first: rng.below(6), second: new },
            READ => Call { kind: READ, first: 0, second: 0 },
            kind => Call { kind, first: new, second: 0 },
        }
    }

    fn wrong_result(&self, rng: &mut Rng, call: Call) -> u32 {
        match call.kind {
            _ if rng.chance(5) => rng.below(3),
            WRITE => 0,
            CAS => rng.below(2),
            _ => rng.below(6),
        }
    }

    fn encodings(&self, kind: u8) -> [Encoding; 3] {
        [Encoding::Value, Encoding::Value, if kind == CAS { Encoding::Number } else { Encoding::Value }]
    }
}

/// Values for `Register::kinds`.
pub const READ_WRITE: &[u8] = &[];
pub const CHAINS: &[u8] = &[CAS, CAS, SWAP];
