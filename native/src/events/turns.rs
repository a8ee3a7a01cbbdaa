//! Which completion belongs to which invocation, where nothing about that is unusual.

use super::{INFO, INVOKE};

const IDLE: usize = usize::MAX;
const GAVE_UP: usize = usize::MAX - 1;

/// The rows in which clients invoke, and for each that of its completion or -1.
///
/// None unless each invokes and completes in turn, and does nothing after an info.
pub fn in_turn(events: impl Iterator<Item = (usize, u8)>, clients: &[bool]) -> Option<[Vec<i64>; 2]> {
    let (mut open, mut begins, mut ends) = (vec![IDLE; clients.len()], Vec::new(), Vec::new());
    for (row, (process, kind)) in (0..).zip(events).filter(|(_, (process, _))| clients[*process]) {
        open[process] = match (open[process], kind) {
            (IDLE, INVOKE) => {
                begins.push(row);
                ends.push(-1);
                ends.len() - 1
            }
            (IDLE | GAVE_UP, _) | (_, INVOKE) => return None,
            (operation, _) => {
                ends[operation] = row;
                if kind == INFO {
                    GAVE_UP
                } else {
                    IDLE
                }
            }
        };
    }
    Some([begins, ends])
}
