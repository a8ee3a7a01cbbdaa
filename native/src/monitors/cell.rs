//! A cell: `READ` answers its value, `WRITE` replaces it, `SWAP` does both, and `CAS` replaces it if it is what was expected.

use super::{Object, Operations, NULL, UNTOLD};

pub const READ: u8 = 0;
pub const WRITE: u8 = 1;
pub const CAS: u8 = 2;
pub const SWAP: u8 = 3;

/// What it holds.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Cell(u32);

impl Object for Cell {
    fn answer(&mut self, deed: u8, first: u32, second: u32) -> Option<u32> {
        Some(match deed {
            WRITE => {
                self.0 = first;
                NULL
            }
            SWAP => std::mem::replace(&mut self.0, first),
            CAS if self.0 == first => {
                self.0 = second;
                1
            }
            CAS => 0,
            _ => self.0,
        })
    }
}

/// Whether no cell ever answers so.
pub fn is_absurd(operations: &Operations, each: usize) -> bool {
    let most = [UNTOLD, NULL, 1, UNTOLD][operations.deed[each] as usize];
    !operations.is_pending(each) && operations.answer[each] > most
}

/// The value that an operation left, if it took effect; None for one that leaves what is there.
pub fn left(operations: &Operations, each: usize) -> Option<u32> {
    match operations.deed[each] {
        WRITE | SWAP => Some(operations.first[each]),
        CAS if operations.answer[each] != 0 && operations.first[each] != operations.second[each] => {
            Some(operations.second[each])
        }
        _ => None,
    }
}

/// The value that an operation found, as far as it is known.
pub fn found(operations: &Operations, each: usize) -> Option<u32> {
    match operations.deed[each] {
        CAS => Some(operations.first[each]).filter(|_| operations.answer[each] != 0),
        READ | SWAP if !operations.is_pending(each) => Some(operations.answer[each]),
        _ => None,
    }
}
