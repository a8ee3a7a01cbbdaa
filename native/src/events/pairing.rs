//! Fast path for pairing invocations with completions.

use super::{INFO, INVOKE};

const IDLE: usize = usize::MAX;
const RETIRED: usize = usize::MAX - 1;

/// Returns the rows of client invocations, and for each the row of its completion or -1.
///
/// Returns None unless each client alternates invocations and completions, and stops after an info event.
pub fn pair_events(events: impl Iterator<Item = (usize, u8)>, clients: &[bool]) -> Option<[Vec<i64>; 2]> {
    let (mut open, mut begins, mut ends) = (vec![IDLE; clients.len()], Vec::new(), Vec::new());
    for (row, (process, kind)) in (0..).zip(events).filter(|(_, (process, _))| clients[*process]) {
        open[process] = match (open[process], kind) {
            (IDLE, INVOKE) => {
                begins.push(row);
                ends.push(-1);
                ends.len() - 1
            }
            (IDLE | RETIRED, _) | (_, INVOKE) => return None,
            (operation, _) => {
                ends[operation] = row;
                if kind == INFO {
                    RETIRED
                } else {
                    IDLE
                }
            }
        };
    }
    Some([begins, ends])
}
