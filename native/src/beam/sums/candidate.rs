//! A candidate of the beam search for sums: the sums after some updates, and the operations that may come next.

use super::ledger::SumsLedger;
use crate::linearizability::NEVER;

/// Bonuses for satisfying a read of a single sum, a read of several sums, and a correctly rejected update.
const SINGLE_READ_BONUS: i64 = 700;
const READ_BONUS: i64 = 2_000;
const REJECTION_BONUS: i64 = 300;
/// Maximum number of unused pending updates that a candidate remembers.
const SPARE_MAX: usize = 64;
/// The trail link before the first update.
pub const START: u32 = u32::MAX;
/// The `idle` count of a candidate that can no longer satisfy some read.
const DEAD: u32 = u32::MAX;

#[derive(Clone, Default)]
pub struct SumsCandidate {
    pub sums: Vec<i64>,
    /// The non-pending operations that may come next, in completion order.
    pub open: Vec<u32>,
    /// The pending updates that may come next, latest first.
    pub spare: Vec<u32>,
    /// The number of operations invoked so far.
    pub begun: u32,
    /// The accumulated cost of all moves.
    pub cost: i64,
    /// The distance to the nearest open read when it last decreased, or NEVER if there was no read.
    pub near: i64,
    /// The number of updates since then that were applied while a read was due.
    pub idle: u32,
    /// The position of the last update in the trail.
    pub trail: u32,
}

impl SumsCandidate {
    pub fn first(ledger: &SumsLedger, satisfied: &mut Vec<u32>) -> Self {
        let mut first = Self { sums: vec![0; ledger.count], near: NEVER, trail: START, ..Self::default() };
        first.settle(ledger, satisfied);
        first
    }

    /// Collects one (kind, update) per kind, with at most `pending_max` pending ones last. Returns how many are not
    /// pending.
    pub fn updates(&self, ledger: &SumsLedger, pending_max: usize, found: &mut Vec<(u32, u32)>) -> usize {
        let add = |some: &[u32], most: usize, found: &mut Vec<(u32, u32)>| {
            for (kind, each) in some.iter().filter_map(|&each| Some((ledger.kind(each)?, each))) {
                if found.len() == most {
                    break;
                }
                if found.iter().all(|other| other.0 != kind) {
                    found.push((kind, each));
                }
            }
        };
        found.clear();
        add(&self.open, usize::MAX, found);
        let complete = found.len();
        add(&self.spare, complete + pending_max, found);
        complete
    }

    /// Sets `self` to `other` after `update`, and appends the reads that this satisfies.
    pub fn follow(&mut self, other: &Self, ledger: &SumsLedger, update: u32, satisfied: &mut Vec<u32>) {
        self.sums.clone_from(&other.sums);
        ledger.postings(update).iter().for_each(|posting| self.sums[posting.place] += posting.added);
        for (own, source) in [(&mut self.open, &other.open), (&mut self.spare, &other.spare)] {
            own.clone_from(source);
            if let Some(at) = own.iter().position(|&each| each == update) {
                own.remove(at);
            }
        }
        (self.begun, self.cost, self.near, self.idle) = (other.begun, other.cost, other.near, other.idle);
        self.settle(ledger, satisfied);
    }

    /// Linearizes every possible operation that changes nothing, admits new operations, and updates `near` and `idle`.
    fn settle(&mut self, ledger: &SumsLedger, satisfied: &mut Vec<u32>) {
        let (Self { sums, open, spare, begun, .. }, before) = (&mut *self, satisfied.len());
        let (mut near, mut is_missed) = (NEVER, false);
        let mut stays = |each: u32| {
            if ledger.kind(each).is_some() {
                return true;
            }
            let distance = ledger.distance(each, sums);
            if distance == 0 {
                satisfied.push(each);
                return false;
            }
            if ledger.is_exact(each) {
                near = near.min(distance);
            }
            is_missed = is_missed || ledger.is_missed(each, sums);
            true
        };
        open.retain(|&each| stays(each));
        let count = ledger.subhistory.signature.len() as u32;
        while *begun < count && open.first().is_none_or(|&due| ledger.began(*begun) < ledger.ended(due)) {
            let (each, end) = (*begun, ledger.ended(*begun));
            *begun += 1;
            if end != NEVER && stays(each) {
                open.insert(open.partition_point(|&other| ledger.ended(other) < end), each);
            } else if end == NEVER && ledger.kind(each).is_some() {
                spare.truncate(SPARE_MAX - 1);
                spare.insert(0, each);
            }
        }
        let (satisfied, waits) = (&satisfied[before..], open.first().is_some_and(|&due| ledger.kind(due).is_none()));
        let read = if ledger.count > 1 { READ_BONUS } else { SINGLE_READ_BONUS };
        self.cost -=
            satisfied.iter().map(|&each| if ledger.is_exact(each) { read } else { REJECTION_BONUS }).sum::<i64>();
        if is_missed {
            self.idle = DEAD;
        } else if satisfied.is_empty() && near >= self.near && waits {
            self.idle = self.idle.saturating_add(1);
        } else {
            (self.near, self.idle) = (near, 0);
        }
    }
}
