//! Register operations: `READ` returns the value, `WRITE` sets it, `SWAP` does both, `CAS` is compare-and-set.

use super::{Object, Operations, NULL, UNKNOWN};

pub const READ: u8 = 0;
pub const WRITE: u8 = 1;
pub const CAS: u8 = 2;
pub const SWAP: u8 = 3;

/// The sequential model: the register's current value.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Register(u32);

impl Object for Register {
    fn apply(&mut self, kind: u8, first: u32, second: u32) -> Option<u32> {
        Some(match kind {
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
pub fn has_invalid_result(operations: &Operations, each: usize) -> bool {
    let result_max = [UNKNOWN, NULL, 1, UNKNOWN][operations.kind[each] as usize];
    !operations.is_pending(each) && operations.result[each] > result_max
}

/// Returns the value that an operation writes if it takes effect, or None if it leaves the register unchanged.
pub fn written_value(operations: &Operations, each: usize) -> Option<u32> {
    match operations.kind[each] {
        WRITE | SWAP => Some(operations.first[each]),
        CAS if operations.result[each] != 0 && operations.first[each] != operations.second[each] => {
            Some(operations.second[each])
        }
        _ => None,
    }
}

/// Returns the value that an operation found in the register, or None if that is unknown.
pub fn observed_value(operations: &Operations, each: usize) -> Option<u32> {
    match operations.kind[each] {
        CAS => (operations.result[each] != 0).then_some(operations.first[each]),
        READ | SWAP if !operations.is_pending(each) => Some(operations.result[each]),
        _ => None,
    }
}
