//! Linearizability monitor for an increment-only counter: `ADD` adds one and `LOOK` returns the count.
//!
//! Greedy algorithm: an increment takes effect as late as possible, either at its completion or when a completing read
//! needs a higher count. In the second case the open increment that completes first is chosen, and pending ones last.
//!
//! Cost: O(n log k) for n operations, k of them concurrent.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::events::{events, Event};
use super::ranks::order_by_rank;
use super::{Decision, Object, Operations, NEVER, NULL};

pub const ADD: u8 = 0;
pub const LOOK: u8 = 1;

#[derive(Default)]
pub struct Counter(u32);

impl Object for Counter {
    fn apply(&mut self, kind: u8, _: u32, _: u32) -> Option<u32> {
        self.0 += u32::from(kind == ADD);
        Some(if kind == ADD { NULL } else { self.0 })
    }
}

pub fn decide(operations: &Operations) -> Decision {
    let mut rank = vec![NEVER; operations.len()];
    let mut lower_bound = vec![0; operations.len()]; // the count at each invocation, a lower bound for a read
    let mut open = BinaryHeap::new();
    let mut count = 0;
    for event in events(operations) {
        let (Event::Begins(each) | Event::Ends(each)) = event;
        let (number, ended) = (each as usize, operations.ended[each as usize]);
        match (event, operations.kind[number]) {
            (Event::Begins(_), ADD) => open.push(Reverse((ended, each))),
            (Event::Begins(_), _) => lower_bound[number] = count,
            (Event::Ends(_), ADD) if rank[number] != NEVER => {}
            (Event::Ends(_), kind) => {
                let result = operations.result[number];
                let needed = if kind == ADD { count + 1 } else { result };
                while count < needed {
                    let Some(Reverse((_, next))) = open.pop() else { return Decision::Core(vec![each]) };
                    count += 1;
                    rank[next as usize] = 2 * count - 1;
                }
                if kind == LOOK && result < lower_bound[number] {
                    return Decision::core(low_count_core(operations, each));
                }
                rank[number] = if kind == ADD { rank[number] } else { 2 * result };
            }
        }
    }
    match order_by_rank(operations, &rank, 2 * count as usize + 2) {
        Ok(order) => Decision::Order(order),
        Err(_) => unreachable!("each operation took effect while it was open"),
    }
}

/// Returns a core for a read whose count is too low: the fewest earlier increments, with at most one earlier read.
fn low_count_core(operations: &Operations, look: u32) -> Vec<u32> {
    let result = operations.result[look as usize] as usize;
    let before: Vec<Event> = events(operations).take(operations.began[look as usize] as usize).collect();
    let has_ended = |each: u32| operations.ended[each as usize] < operations.began[look as usize];
    let mut added = vec![];
    let mut best: Option<Vec<u32>> = None;
    for event in before.into_iter().rev() {
        match event {
            Event::Begins(each) if operations.kind[each as usize] == ADD && has_ended(each) => added.push(each),
            Event::Ends(each) if operations.kind[each as usize] == LOOK => {
                let needed = (result + 1).saturating_sub(operations.result[each as usize] as usize);
                if needed <= added.len() && best.as_ref().is_none_or(|best| needed + 1 < best.len()) {
                    best = Some([&[each], &added[..needed]].concat());
                }
            }
            _ => {}
        }
    }
    let best = best.unwrap_or_else(|| added[..=result].to_vec());
    best.into_iter().chain([look]).collect()
}
