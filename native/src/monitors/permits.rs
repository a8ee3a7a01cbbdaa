//! Permits, of which there are a few: `TAKE` answers 1 if it got one, and 0 if all were taken; `GIVE` answers 1 if it gave one
//! back, and 0 if none was taken. One permit is a lock, or an element that a set has or has not: `LOOK` answers whether.
//!
//! Whoever changes something does so when it must: when it ends, or when somebody ends who needs it. Then the one that ends
//! first goes first; those that never heard their answer are the last.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::events::{events, Event};
use super::ranks::by_rank;
use super::{Decision, Object, Operations, NEVER};

pub const TAKE: u8 = 0;
pub const GIVE: u8 = 1;
pub const LOOK: u8 = 2;

/// The sequential model: the number of permits taken, and the capacity.
#[derive(Default)]
pub struct Taken(u32, u32);

impl Object for Taken {
    fn answer(&mut self, deed: u8, _: u32, _: u32) -> Option<u32> {
        let Taken(taken, permits) = *self;
        match deed {
            TAKE if taken < permits => self.0 += 1,
            GIVE if taken > 0 => self.0 -= 1,
            LOOK => return Some(taken),
            _ => return Some(0),
        }
        Some(1)
    }

    fn does(&mut self, operations: &Operations, each: usize) -> bool {
        self.1 = operations.size;
        let answer = self.answer(operations.deed[each], 0, 0);
        operations.may_answer(each, answer)
    }
}

pub fn decide(operations: &Operations) -> Decision {
    let permits = operations.size;
    let mut found = Permits::new(operations, true);
    let Err(stuck) = found.run(NEVER, |_| true) else { return Decision::Order(found.order()) };
    if permits == 1 {
        return Decision::Core(core(operations, &stuck));
    }
    match Permits::new(operations, false).run(NEVER, |_| true) {
        Ok(()) => Decision::Open,
        Err(stuck) => Decision::Core(core(operations, &stuck)),
    }
}

/// A dead end: when operation `at` completed, it needed an open operation of this kind and none was left.
struct Stuck {
    deed: u8,
    at: u32,
}

/// Returns a core: all operations of the missing kind, plus enough of the most recent others.
fn core(operations: &Operations, stuck: &Stuck) -> Vec<u32> {
    let end = operations.ended[stuck.at as usize];
    let begun = operations.began.partition_point(|&began| began < end);
    let is_known = |each: u32, from: usize| {
        operations.deed[each as usize] == stuck.deed || each == stuck.at || each as usize >= from
    };
    let is_possible = |last| {
        let is_known = |each| is_known(each, begun.saturating_sub(last));
        Permits::new(operations, operations.size == 1).run(end, is_known).is_ok()
    };
    let mut last = 1;
    while is_possible(last) {
        last *= 4;
    }
    let from = begun.saturating_sub(last);
    (0..begun as u32).filter(|&each| !operations.is_pending(each as usize) && is_known(each, from)).collect()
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

    /// Processes the events up to position `until`. Operations that are not `is_known` are treated as pending.
    fn run(&mut self, until: u32, is_known: impl Fn(u32) -> bool) -> Result<(), Stuck> {
        for (place, event) in (1..=until).zip(events(self.operations)) {
            match event {
                Event::Begins(each) => self.begin(each, is_known(each)),
                Event::Ends(each) if is_known(each) => {
                    self.end(each, place).map_err(|deed| Stuck { deed, at: each })?
                }
                Event::Ends(_) => {}
            }
        }
        Ok(())
    }

    fn begin(&mut self, each: u32, is_known: bool) {
        let number = each as usize;
        if self.operations.deed[number] != LOOK && (!is_known || self.operations.answer[number] != 0) {
            let ended = if is_known { self.operations.ended[number] } else { NEVER };
            self.open[self.operations.deed[number] as usize].push(Reverse((ended, each)));
        }
    }

    /// Applies a completing operation and any changes that it needs. Fails with the missing kind.
    fn end(&mut self, each: u32, place: u32) -> Result<(), u8> {
        let (deed, has_changed) = (self.operations.deed[each as usize], self.operations.answer[each as usize] != 0);
        if deed == LOOK || !has_changed {
            return self.look(each, (deed == TAKE) != has_changed, place);
        }
        if self.rank[each as usize] == NEVER {
            if self.taken == self.extreme(deed == TAKE) {
                self.change(1 - deed, place)?;
            }
            self.change(deed, place)?;
        }
        Ok(())
    }

    fn extreme(&self, all: bool) -> u32 {
        if all {
            self.operations.size
        } else {
            0
        }
    }

    /// Places an operation that observed all permits taken, or none.
    fn look(&mut self, each: u32, all: bool, place: u32) -> Result<(), u8> {
        if !self.looks {
            return Ok(());
        }
        let (latest, changes) = self.past[usize::from(all)];
        if self.taken != self.extreme(all) && latest > self.operations.began[each as usize] {
            self.rank[each as usize] = 2 * changes;
            return Ok(());
        }
        while self.taken != self.extreme(all) {
            self.change(if all { TAKE } else { GIVE }, place)?;
        }
        self.rank[each as usize] = 2 * self.changes;
        Ok(())
    }

    fn order(&self) -> Vec<u32> {
        let order = by_rank(self.operations, &self.rank, 2 * self.changes as usize + 1);
        order.unwrap_or_else(|_| unreachable!("each took effect while it was open"))
    }

    fn change(&mut self, deed: u8, place: u32) -> Result<(), u8> {
        let Reverse((_, each)) = self.open[deed as usize].pop().ok_or(deed)?;
        if self.taken == 0 || self.taken == self.operations.size {
            self.past[usize::from(self.taken > 0)] = (place, self.changes);
        }
        self.rank[each as usize] = 2 * self.changes + 1;
        self.changes += 1;
        self.taken = if deed == TAKE { self.taken + 1 } else { self.taken - 1 };
        Ok(())
    }
}
