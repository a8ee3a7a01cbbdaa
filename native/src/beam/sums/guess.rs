//! What the sums may be after some updates, and what can be done next.

use super::ledger::SumsLedger;
use crate::linearizability::NEVER;

const READ_OF_ONE: i64 = 700;
const READ: i64 = 2_000;
const REFUSAL: i64 = 300;
const SPARE_MAX: usize = 64;
pub const START: u32 = u32::MAX;
const LOST: u32 = u32::MAX;

#[derive(Clone, Default)]
pub struct SumsGuess {
    pub sums: Vec<i64>,
    pub open: Vec<u32>,
    pub spare: Vec<u32>,
    pub begun: u32,
    pub paid: i64,
    pub near: i64,
    pub idle: u32,
    pub trail: u32,
}

impl SumsGuess {
    pub fn first(ledger: &SumsLedger, answered: &mut Vec<u32>) -> Self {
        let mut first = Self { sums: vec![0; ledger.count], near: NEVER, trail: START, ..Self::default() };
        first.settle(ledger, answered);
        first
    }

    /// Finds the updates with their kinds, of the pending ones at most so many; answers how many are complete.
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

    /// Becomes what another one is after an update; appends the reads that this answers.
    pub fn follow(&mut self, other: &Self, ledger: &SumsLedger, update: u32, answered: &mut Vec<u32>) {
        self.sums.clone_from(&other.sums);
        ledger.postings(update).iter().for_each(|posting| self.sums[posting.place] += posting.added);
        for (mine, its) in [(&mut self.open, &other.open), (&mut self.spare, &other.spare)] {
            mine.clone_from(its);
            if let Some(at) = mine.iter().position(|&each| each == update) {
                mine.remove(at);
            }
        }
        (self.begun, self.paid, self.near, self.idle) = (other.begun, other.paid, other.near, other.idle);
        self.settle(ledger, answered);
    }

    fn settle(&mut self, ledger: &SumsLedger, answered: &mut Vec<u32>) {
        let (Self { sums, open, spare, begun, .. }, before) = (&mut *self, answered.len());
        let (mut near, mut is_missed) = (NEVER, false);
        let mut stays = |each: u32| {
            if ledger.kind(each).is_some() {
                return true;
            }
            let off = ledger.off(each, sums);
            if off == 0 {
                answered.push(each);
                return false;
            }
            if ledger.is_exact(each) {
                near = near.min(off);
            }
            is_missed = is_missed || ledger.is_missed(each, sums);
            true
        };
        open.retain(|&each| stays(each));
        let count = ledger.shard.form.len() as u32;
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
        let (answered, waits) = (&answered[before..], open.first().is_some_and(|&due| ledger.kind(due).is_none()));
        let read = if ledger.count > 1 { READ } else { READ_OF_ONE };
        self.paid -= answered.iter().map(|&each| if ledger.is_exact(each) { read } else { REFUSAL }).sum::<i64>();
        if is_missed {
            self.idle = LOST;
        } else if answered.is_empty() && near >= self.near && waits {
            self.idle = self.idle.saturating_add(1);
        } else {
            (self.near, self.idle) = (near, 0);
        }
    }
}
