//! Histories of a register that dice do not come upon: of many who write, only the least likely one explains an answer.

use crate::dice::Dice;
use crate::histories::Operation;
use crate::monitors::cell::{CAS, READ, WRITE};
use crate::monitors::NEVER;
use crate::object::Call;

pub fn crowd(dice: &mut Dice) -> Vec<Operation> {
    if dice.chance(80) {
        read(dice.below(80))
    } else {
        refused(dice.below(12))
    }
}

fn done(deed: u8, first: u32, answer: u32, began: u32, ended: u32) -> Operation {
    Operation { call: Call { deed, first, second: 0 }, began, ended, answer: Some(answer) }
}

/// Somebody who expects 1 is refused: 2 was there between two writes of 1. The crowd that writes 3 meanwhile comes too late.
fn refused(crowd: u32) -> Vec<Operation> {
    let writes = [done(WRITE, 2, 0, 1, 200), done(WRITE, 1, 0, 2, 3), done(WRITE, 1, 0, 5, 6)];
    let others = [done(CAS, 1, 0, 4, 100), done(READ, 0, 1, 101, 102)];
    (0..crowd).map(|each| done(WRITE, 3, 0, 10 + each, 150 + each)).chain(writes).chain(others).collect()
}

/// A crowd writes 1 while somebody writes 2. Then 2 is read, and then 1, from the only one of them who never heard an answer.
fn read(crowd: u32) -> Vec<Operation> {
    let others = [
        done(WRITE, 1, 0, 1, NEVER),
        done(WRITE, 2, 0, 2, 200),
        done(READ, 0, 2, 201, 202),
        done(READ, 0, 1, 203, 204),
    ];
    (0..crowd).map(|each| done(WRITE, 1, 0, 3 + each, 100 + each)).chain(others).collect()
}
