//! A candidate of the beam search for sums: the sums after some updates, and the operations that may come next.

use super::ledger::SumsLedger;
use crate::linearizability::NEVER;

/// Bonuses for satisfying a read of a single sum, a read of several sums, and a correctly rejected update.
const SINGLE_READ_BONUS: i64 = 700;
const READ_BONUS: i64 = 2_000;
const REJECTION_BONUS: i64 = 300;
/// Maximum number of unused pending updates that a candidate remembers.
const SPARE_MAX: usize = 64;
/// The parent of the first update in the trail, the linked list of the updates that candidates have applied.
pub const START: u32 = u32::MAX;
/// The `idle_updates` count of a candidate that can no longer satisfy some read.
const DEAD: u32 = u32::MAX;

#[derive(Clone, Default)]
pub struct SumsCandidate {
    pub sums: Vec<i64>,
    /// The non-pending operations that may come next, in completion order.
    pub open: Vec<u32>,
    /// The pending updates that may come next, latest first.
    pub unused_pending: Vec<u32>,
    /// The number of operations invoked so far.
    pub invoked: u32,
    /// The accumulated cost of all moves.
    pub cost: i64,
    /// The smallest recent difference between `sums` and an open read's result, or NEVER if there was no read.
    pub read_distance: i64,
    /// The number of updates applied since `read_distance` last decreased, while a read had to complete next.
    pub idle_updates: u32,
    /// The position of the last update in the trail.
    pub trail: u32,
}

impl SumsCandidate {
    pub fn first(ledger: &SumsLedger, satisfied: &mut Vec<u32>) -> Self {
        let mut first = Self { sums: vec![0; ledger.count], read_distance: NEVER, trail: START, ..Self::default() };
        first.apply_pure_operations(ledger, satisfied);
        first
    }

    /// Collects one (kind, update) pair for each kind of update: first the completed ones, then at most `pending_max`
    /// pending ones. Returns the number of completed ones.
    pub fn updates(&self, ledger: &SumsLedger, pending_max: usize, output: &mut Vec<(u32, u32)>) -> usize {
        let add = |operations: &[u32], limit: usize, output: &mut Vec<(u32, u32)>| {
            for (kind, each) in operations.iter().filter_map(|&each| Some((ledger.kind(each)?, each))) {
                if output.len() == limit {
                    break;
                }
                if output.iter().all(|other| other.0 != kind) {
                    output.push((kind, each));
                }
            }
        };
        output.clear();
        add(&self.open, usize::MAX, output);
        let completed = output.len();
        add(&self.unused_pending, completed + pending_max, output);
        completed
    }

    /// Sets `self` to `other` after `update`, and appends the reads that this satisfies.
    pub fn set_to_successor(&mut self, other: &Self, ledger: &SumsLedger, update: u32, satisfied: &mut Vec<u32>) {
        self.sums.clone_from(&other.sums);
        ledger.postings(update).iter().for_each(|posting| self.sums[posting.sum_index] += posting.delta);
        for (own, source) in [(&mut self.open, &other.open), (&mut self.unused_pending, &other.unused_pending)] {
            own.clone_from(source);
            if let Some(at) = own.iter().position(|&each| each == update) {
                own.remove(at);
            }
        }
        (self.invoked, self.cost, self.read_distance, self.idle_updates) =
            (other.invoked, other.cost, other.read_distance, other.idle_updates);
        self.apply_pure_operations(ledger, satisfied);
    }

    /// Linearizes every possible operation that changes nothing, admits new operations, and updates `read_distance` and `idle_updates`.
    fn apply_pure_operations(&mut self, ledger: &SumsLedger, satisfied: &mut Vec<u32>) {
        let (Self { sums, open, unused_pending, invoked, .. }, before) = (&mut *self, satisfied.len());
        let (mut read_distance, mut is_unreachable) = (NEVER, false);
        let mut stays_open = |each: u32| {
            if ledger.kind(each).is_some() {
                return true;
            }
            let distance = ledger.distance(each, sums);
            if distance == 0 {
                satisfied.push(each);
                return false;
            }
            if ledger.is_exact(each) {
                read_distance = read_distance.min(distance);
            }
            is_unreachable = is_unreachable || ledger.is_unreachable(each, sums);
            true
        };
        open.retain(|&each| stays_open(each));
        let count = ledger.subhistory.signature.len() as u32;
        while *invoked < count && open.first().is_none_or(|&due| ledger.began(*invoked) < ledger.ended(due)) {
            let (each, end) = (*invoked, ledger.ended(*invoked));
            *invoked += 1;
            if end != NEVER && stays_open(each) {
                open.insert(open.partition_point(|&other| ledger.ended(other) < end), each);
            } else if end == NEVER && ledger.kind(each).is_some() {
                unused_pending.truncate(SPARE_MAX - 1);
                unused_pending.insert(0, each);
            }
        }
        let (satisfied, waits) = (&satisfied[before..], open.first().is_some_and(|&due| ledger.kind(due).is_none()));
        let read = if ledger.count > 1 { READ_BONUS } else { SINGLE_READ_BONUS };
        self.cost -=
            satisfied.iter().map(|&each| if ledger.is_exact(each) { read } else { REJECTION_BONUS }).sum::<i64>();
        if is_unreachable {
            self.idle_updates = DEAD;
        } else if satisfied.is_empty() && read_distance >= self.read_distance && waits {
            self.idle_updates = self.idle_updates.saturating_add(1);
        } else {
            (self.read_distance, self.idle_updates) = (read_distance, 0);
        }
    }
}
