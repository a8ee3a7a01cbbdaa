//! Step accounting and backtracking, shared by both beam searches.

use std::collections::VecDeque;

use crate::repair::{Poll, STALL_DIVISOR, WORK_PER_STEP};

/// Maximum number of checkpoints. Older ones are dropped.
const CHECKPOINTS_MAX: usize = 256;
/// The beam width is at most 2 to this power.
const DOUBLINGS_MAX: u32 = 10;
const GOLDEN: u64 = 0x9E37_79B9_7F4A_7C15;
/// Units of work between two polls for an interrupt.
const POLL_INTERVAL: u64 = 1 << 16;

/// The result of a beam search: the chosen moves, or else the operation that was due where it got stuck.
pub struct BeamResult {
    pub moves: Vec<u32>,
    pub steps: u64,
    pub stuck: Option<u32>,
}

/// The steps that a beam search has used, and its checkpoints.
pub struct Backtracking<Checkpoint> {
    /// The furthest position that any candidate has reached.
    pub furthest: usize,
    /// How often the beam has become empty since `furthest` last advanced.
    pub failures: u64,
    work: u64,
    polled: u64,
    checkpoints: VecDeque<Checkpoint>,
    steps_max: u64,
    stall_limit: u64,
    limit: u64,
}

impl<Checkpoint> Backtracking<Checkpoint> {
    /// `choices` estimates the number of choices at one position. The search gives up at a position once it has spent a
    /// proportional number of steps there.
    pub fn new(steps_max: u64, choices: u64) -> Self {
        let (stall_limit, checkpoints) =
            ((steps_max / STALL_DIVISOR).min(choices.saturating_mul(STALL_DIVISOR)), VecDeque::new());
        Self { furthest: 0, failures: 0, work: 0, polled: 0, checkpoints, steps_max, stall_limit, limit: stall_limit }
    }

    pub fn spend<E>(&mut self, work: usize, poll: Poll<E>) -> Result<(), E> {
        self.work += work as u64;
        if self.work > self.polled + POLL_INTERVAL {
            self.polled = self.work;
            poll()?;
        }
        Ok(())
    }

    pub fn steps(&self) -> u64 {
        self.work / WORK_PER_STEP
    }

    pub fn is_out_of_steps(&self) -> bool {
        self.steps() >= self.limit
    }

    /// Returns log2 of the beam width. It grows with the first failures, and is larger at every second, fourth, ... one.
    pub fn doublings(&self) -> u32 {
        (self.failures.min(3) as u32 + 3 * self.rarity() / 4).min(DOUBLINGS_MAX)
    }

    fn rarity(&self) -> u32 {
        self.failures.max(1).trailing_zeros()
    }

    pub fn checkpoint(&mut self, checkpoint: Checkpoint) {
        if self.checkpoints.len() == CHECKPOINTS_MAX {
            self.checkpoints.pop_front();
        }
        self.checkpoints.push_back(checkpoint);
    }

    /// Records that a candidate reached `position`. Progress resets the failure count and extends the step allowance.
    pub fn record_progress(&mut self, position: usize) {
        if position > self.furthest {
            (self.furthest, self.failures) = (position, 0);
            self.limit = self.steps_max.min(self.steps() + self.stall_limit);
        }
    }

    /// Returns the checkpoint to resume from: usually a recent one, but twice as far back at every second failure, and
    /// so on.
    pub fn backtrack(&mut self) -> Checkpoint {
        self.failures += 1;
        let distance = self.failures.min(4) / 2 + ((1 << self.rarity()) - 1) / 2;
        self.checkpoints.truncate(self.checkpoints.len().saturating_sub(distance as usize).max(1));
        self.checkpoints.pop_back().expect("there is a checkpoint at the start")
    }
}

/// Returns 32 deterministic pseudorandom bits that change with each failure, so that a retry does not fail the same way.
pub fn jitter(failures: u64, seed: u64) -> u64 {
    let mixed = seed.wrapping_mul(failures).wrapping_mul(GOLDEN);
    (mixed ^ mixed >> 32).wrapping_mul(GOLDEN) >> 32
}
