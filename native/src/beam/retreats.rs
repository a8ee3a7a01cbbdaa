//! How far a sweep has come, and where it goes back to when no guess is left.

use std::collections::VecDeque;

use crate::repair::{Poll, PATIENCE, STEP};

const MARKS: usize = 256;
const DOUBLINGS_MAX: u32 = 10;
const GOLDEN: u64 = 0x9E37_79B9_7F4A_7C15;
/// After so much work it asks whether to stop.
const POLL: u64 = 1 << 16;

/// The operations that were done; or else one that was due where it is stuck.
pub struct Swept {
    pub deeds: Vec<u32>,
    pub steps: u64,
    pub stuck: Option<u32>,
}

pub struct Retreats<Mark> {
    pub furthest: usize,
    pub failures: u64,
    work: u64,
    polled: u64,
    marks: VecDeque<Mark>,
    steps_max: u64,
    patience: u64,
    limit: u64,
}

impl<Mark> Retreats<Mark> {
    pub fn new(steps_max: u64, ways: u64) -> Self {
        let (patience, marks) = ((steps_max / PATIENCE).min(ways.saturating_mul(PATIENCE)), VecDeque::new());
        Self { furthest: 0, failures: 0, work: 0, polled: 0, marks, steps_max, patience, limit: patience }
    }

    pub fn spend<E>(&mut self, work: usize, poll: Poll<E>) -> Result<(), E> {
        self.work += work as u64;
        if self.work > self.polled + POLL {
            self.polled = self.work;
            poll()?;
        }
        Ok(())
    }

    pub fn steps(&self) -> u64 {
        self.work / STEP
    }

    pub fn is_over(&self) -> bool {
        self.steps() >= self.limit
    }

    pub fn doublings(&self) -> u32 {
        (self.failures.min(3) as u32 + 3 * self.rarity() / 4).min(DOUBLINGS_MAX)
    }

    fn rarity(&self) -> u32 {
        self.failures.max(1).trailing_zeros()
    }

    pub fn mark(&mut self, mark: Mark) {
        if self.marks.len() == MARKS {
            self.marks.pop_front();
        }
        self.marks.push_back(mark);
    }

    pub fn reach(&mut self, place: usize) {
        if place > self.furthest {
            (self.furthest, self.failures) = (place, 0);
            self.limit = self.steps_max.min(self.steps() + self.patience);
        }
    }

    pub fn back(&mut self) -> Mark {
        self.failures += 1;
        let back = self.failures.min(4) / 2 + ((1 << self.rarity()) - 1) / 2;
        self.marks.truncate(self.marks.len().saturating_sub(back as usize).max(1));
        self.marks.pop_back().expect("the first place is marked")
    }
}

pub fn luck(failures: u64, of: u64) -> u64 {
    let mixed = of.wrapping_mul(failures).wrapping_mul(GOLDEN);
    (mixed ^ mixed >> 32).wrapping_mul(GOLDEN) >> 32
}
