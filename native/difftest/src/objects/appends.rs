//! A list with append and put.

use super::lists::Codes;
use crate::monitors::chains::{APPEND, GET, PUT};
use crate::monitors::lists::Lists;
use crate::object::{Call, Encoding, Object};
use crate::rng::Rng;

#[derive(Clone)]
pub struct Appends {
    /// The number of distinct elements. Below 10 they repeat; otherwise each is fresh.
    pub elements: u32,
    /// The percentage of operations that are puts.
    pub puts: u32,
    pub codes: Codes,
}

impl Object for Appends {
    type State = Vec<u32>;

    fn outcomes(&self, list: &Vec<u32>, call: Call) -> Vec<(Vec<u32>, u32)> {
        vec![match call.kind {
            PUT => (vec![call.first], 0),
            APPEND => ([list, &[call.first][..]].concat(), 0),
            _ => (list.clone(), self.codes.of(list.clone())),
        }]
    }

    fn draw(&self, rng: &mut Rng, _list: &Vec<u32>, fresh: u32) -> Call {
        let element = if self.elements < 10 { 1 + rng.below(self.elements) } else { fresh };
        let kind = if rng.chance(self.puts) { PUT } else { [APPEND, GET][rng.below(2) as usize] };
        Call { kind, first: if kind == GET { 0 } else { element }, second: 0 }
    }

    fn wrong_result(&self, rng: &mut Rng, call: Call) -> u32 {
        if call.kind == GET {
            self.codes.of((0..rng.below(5)).map(|_| 1 + rng.below(self.elements + 1)).collect())
        } else {
            0
        }
    }

    fn encodings(&self, kind: u8) -> [Encoding; 3] {
        [Encoding::Value, Encoding::Number, if kind == GET { Encoding::List } else { Encoding::Value }]
    }

    fn lists(&self) -> Lists {
        self.codes.lists()
    }
}
