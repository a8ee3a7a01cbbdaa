//! A list with append and put.

use super::lists::Codes;
use crate::dice::Dice;
use crate::monitors::chains::{APPEND, GET, PUT};
use crate::monitors::lists::Lists;
use crate::object::{Call, Object, Told};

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
        vec![match call.deed {
            PUT => (vec![call.first], 0),
            APPEND => ([list, &[call.first][..]].concat(), 0),
            _ => (list.clone(), self.codes.of(list.clone())),
        }]
    }

    fn draw(&self, dice: &mut Dice, _list: &Vec<u32>, fresh: u32) -> Call {
        let element = if self.elements < 10 { 1 + dice.below(self.elements) } else { fresh };
        let deed = if dice.chance(self.puts) { PUT } else { [APPEND, GET][dice.below(2) as usize] };
        Call { deed, first: if deed == GET { 0 } else { element }, second: 0 }
    }

    fn lie(&self, dice: &mut Dice, call: Call) -> u32 {
        if call.deed == GET {
            self.codes.of((0..dice.below(5)).map(|_| 1 + dice.below(self.elements + 1)).collect())
        } else {
            0
        }
    }

    fn tells(&self, deed: u8) -> [Told; 3] {
        [Told::Value, Told::Number, if deed == GET { Told::List } else { Told::Value }]
    }

    fn lists(&self) -> Lists {
        self.codes.lists()
    }
}
