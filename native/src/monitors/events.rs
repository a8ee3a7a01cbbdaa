//! Invocations and completions in real-time order.

use super::{Operations, NEVER};

#[derive(Clone, Copy, Debug)]
pub enum Event {
    Begins(u32),
    Ends(u32),
}

/// Returns the event at each position, starting with position 1. O(operations).
pub fn events(operations: &Operations) -> impl Iterator<Item = Event> + '_ {
    let mut ends = vec![NEVER; operations.latest() as usize + 1];
    for (each, &ended) in (0..).zip(&operations.ended).filter(|&(_, &ended)| ended != NEVER) {
        ends[ended as usize] = each;
    }
    let mut next = 0;
    ends.into_iter().skip(1).map(move |each| {
        next += u32::from(each == NEVER);
        if each == NEVER {
            Event::Begins(next - 1)
        } else {
            Event::Ends(each)
        }
    })
}
