//! Register operations: `READ` returns the value, `WRITE` sets it, `SWAP` does both, `CAS` is compare-and-set.

use super::{Object, Operations, NULL, UNTOLD};

pub const READ: u8 = 0;
pub const WRITE: u8 = 1;
pub const CAS: u8 = 2;
pub const SWAP: u8 = 3;

/// The sequential model: the register's current value.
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

/// Returns whether an operation has a result that its kind can never return.
pub fn is_absurd(operations: &Operations, each: usize) -> bool {
    let most = [UNTOLD, NULL, 1, UNTOLD][operations.deed[each] as usize];
    !operations.is_pending(each) && operations.answer[each] > most
}

/// Returns the value that an operation writes if it takes effect, or None if it leaves the register unchanged.
pub fn left(operations: &Operations, each: usize) -> Option<u32> {
    match operations.deed[each] {
        WRITE | SWAP => Some(operations.first[each]),
        CAS if operations.answer[each] != 0 && operations.first[each] != operations.second[each] => {
            Some(operations.second[each])
        }
        _ => None,
    }
}

/// Returns the value that an operation found in the register, or None if that is unknown.
pub fn found(operations: &Operations, each: usize) -> Option<u32> {
    match operations.deed[each] {
        CAS => Some(operations.first[each]).filter(|_| operations.answer[each] != 0),
        READ | SWAP if !operations.is_pending(each) => Some(operations.answer[each]),
        _ => None,
    }
}
