//! Register histories that random generation misses: among many writers, only the least likely explains a result.

use crate::histories::Operation;
use crate::monitors::register_ops::{CAS, READ, WRITE};
use crate::monitors::NEVER;
use crate::object::Call;
use crate::rng::Rng;

pub fn crowd(rng: &mut Rng) -> Vec<Operation> {
    if rng.chance(80) {
        read(rng.below(80))
    } else {
        failed_cas(rng.below(12))
    }
}

fn operation(kind: u8, first: u32, result: u32, began: u32, ended: u32) -> Operation {
    Operation { call: Call { kind, first, second: 0 }, began, ended, result: Some(result) }
}

/// A `CAS` that expects 1 fails, because 2 was written between two writes of 1. The writes of 3 come too late.
fn failed_cas(crowd: u32) -> Vec<Operation> {
    let writes = [operation(WRITE, 2, 0, 1, 200), operation(WRITE, 1, 0, 2, 3), operation(WRITE, 1, 0, 5, 6)];
    let others = [operation(CAS, 1, 0, 4, 100), operation(READ, 0, 1, 101, 102)];
    (0..crowd).map(|each| operation(WRITE, 3, 0, 10 + each, 150 + each)).chain(writes).chain(others).collect()
}

/// Many clients write 1 while one writes 2. Reads then return 2 and 1, which only the pending write of 1 explains.
fn read(crowd: u32) -> Vec<Operation> {
    let others = [
        operation(WRITE, 1, 0, 1, NEVER),
        operation(WRITE, 2, 0, 2, 200),
        operation(READ, 0, 2, 201, 202),
        operation(READ, 0, 1, 203, 204),
    ];
    (0..crowd).map(|each| operation(WRITE, 1, 0, 3 + each, 100 + each)).chain(others).collect()
}
