//! Linearizability monitor for semaphores: `TAKE` acquires a permit, `GIVE` releases one, and both return success.
//!
//! With one permit the object is a lock, or one element of a set, and `look` returns whether the permit is taken.
//!
//! Greedy algorithm: a change takes effect as late as possible, either at its completion or when a completing operation
//! needs it. In the second case the open operation that completes first is chosen, and pending ones last.
//!
//! With several permits, the choice of holders that explains a rejected take is a guess. If it leads to a conflict, the
//! algorithm runs again without the rejected operations, and leaves the history undecided if that run succeeds.
//!
//! Cost: O(n log k) for n operations, k of them concurrent. A refutation needs a few passes.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::events::{events, Event};
use super::ranks::order_by_rank;
use super::{Decision, Object, Operations, NEVER};

pub const TAKE: u8 = 0;
pub const GIVE: u8 = 1;
pub const LOOK: u8 = 2;

/// The sequential model: the number of permits taken, and the capacity.
#[derive(Default)]
pub struct Taken(u32, u32);

impl Object for Taken {
    fn apply(&mut self, kind: u8, _: u32, _: u32) -> Option<u32> {
        let Taken(taken, permits) = *self;
        match kind {
            TAKE if taken < permits => self.0 += 1,
            GIVE if taken > 0 => self.0 -= 1,
            LOOK => return Some(taken),
            _ => return Some(0),
        }
        Some(1)
    }

    fn replay(&mut self, operations: &Operations, each: usize) -> bool {
        self.1 = operations.size;
        let result = self.apply(operations.kind[each], 0, 0);
        operations.result_matches(each, result)
    }
}

pub fn decide(operations: &Operations) -> Decision {
    let permits = operations.size;
    let mut greedy = Permits::new(operations, true);
    let Err(stuck) = greedy.run(NEVER, |_| true) else { return Decision::Order(greedy.order()) };
    if permits == 1 {
        return Decision::Core(core(operations, &stuck));
    }
    match Permits::new(operations, false).run(NEVER, |_| true) {
        Ok(()) => Decision::Undecided,
        Err(stuck) => Decision::Core(core(operations, &stuck)),
    }
}

/// A dead end: when operation `at` completed, it needed an open operation of this kind and none was left.
struct Stuck {
    kind: u8,
    at: u32,
}

/// Returns a core: all operations of the missing kind, plus enough of the most recent others.
fn core(operations: &Operations, stuck: &Stuck) -> Vec<u32> {
    let end = operations.ended[stuck.at as usize];
    let invoked = operations.began.partition_point(|&began| began < end);
    let is_included = |each: u32, from: usize| {
        operations.kind[each as usize] == stuck.kind || each == stuck.at || each as usize >= from
    };
    let is_possible = |last| {
        let is_included = |each| is_included(each, invoked.saturating_sub(last));
        Permits::new(operations, operations.size == 1).run(end, is_included).is_ok()
    };
    let mut last = 1;
    while is_possible(last) {
        last *= 4;
    }
    let from = invoked.saturating_sub(last);
    (0..invoked as u32).filter(|&each| !operations.is_pending(each as usize) && is_included(each, from)).collect()
}

struct Permits<'a> {
    operations: &'a Operations,
    taken: u32,
    changes: u32,
    /// The open `TAKE` and `GIVE` operations, by completion.
    open: [BinaryHeap<Reverse<(u32, u32)>>; 2],
    /// For the empty and the full state: the last position in that state, and the number of changes by then.
    past: [(u32, u32); 2],
    /// Change k has rank 2k + 1, and any other operation after k changes has rank 2k. NEVER means no effect.
    rank: Vec<u32>,
    /// Whether to check reads and rejections.
    looks: bool,
}

impl<'a> Permits<'a> {
    fn new(operations: &'a Operations, looks: bool) -> Self {
        let (rank, open) = (vec![NEVER; operations.len()], Default::default());
        Self { operations, taken: 0, changes: 0, open, past: [(0, 0); 2], rank, looks }
    }

    /// Processes the events up to position `until`. Operations that are not `is_included` are treated as pending.
    fn run(&mut self, until: u32, is_included: impl Fn(u32) -> bool) -> Result<(), Stuck> {
        for (position, event) in (1..=until).zip(events(self.operations)) {
            match event {
                Event::Begins(each) => self.begin(each, is_included(each)),
                Event::Ends(each) if is_included(each) => {
                    self.end(each, position).map_err(|kind| Stuck { kind, at: each })?
                }
                Event::Ends(_) => {}
            }
        }
        Ok(())
    }

    fn begin(&mut self, each: u32, is_included: bool) {
        let number = each as usize;
        if self.operations.kind[number] != LOOK && (!is_included || self.operations.result[number] != 0) {
            let ended = if is_included { self.operations.ended[number] } else { NEVER };
            self.open[self.operations.kind[number] as usize].push(Reverse((ended, each)));
        }
    }

    /// Applies a completing operation and any changes that it needs. Fails with the missing kind.
    fn end(&mut self, each: u32, position: u32) -> Result<(), u8> {
        let (kind, has_changed) = (self.operations.kind[each as usize], self.operations.result[each as usize] != 0);
        if kind == LOOK || !has_changed {
            return self.look(each, (kind == TAKE) != has_changed, position);
        }
        if self.rank[each as usize] == NEVER {
            if self.taken == self.extreme(kind == TAKE) {
                self.change(1 - kind, position)?;
            }
            self.change(kind, position)?;
        }
        Ok(())
    }

    fn extreme(&self, is_full: bool) -> u32 {
        if is_full {
            self.operations.size
        } else {
            0
        }
    }

    /// Places an operation that observed all permits taken, or none.
    fn look(&mut self, each: u32, is_full: bool, position: u32) -> Result<(), u8> {
        if !self.looks {
            return Ok(());
        }
        let (latest, changes) = self.past[usize::from(is_full)];
        if self.taken != self.extreme(is_full) && latest > self.operations.began[each as usize] {
            self.rank[each as usize] = 2 * changes;
            return Ok(());
        }
        while self.taken != self.extreme(is_full) {
            self.change(if is_full { TAKE } else { GIVE }, position)?;
        }
        self.rank[each as usize] = 2 * self.changes;
        Ok(())
    }

    fn order(&self) -> Vec<u32> {
        let order = order_by_rank(self.operations, &self.rank, 2 * self.changes as usize + 1);
        order.unwrap_or_else(|_| unreachable!("each operation took effect while it was open"))
    }

    fn change(&mut self, kind: u8, position: u32) -> Result<(), u8> {
        let Reverse((_, each)) = self.open[kind as usize].pop().ok_or(kind)?;
        if self.taken == 0 || self.taken == self.operations.size {
            self.past[usize::from(self.taken > 0)] = (position, self.changes);
        }
        self.rank[each as usize] = 2 * self.changes + 1;
        self.changes += 1;
        self.taken = if kind == TAKE { self.taken + 1 } else { self.taken - 1 };
        Ok(())
    }
}
