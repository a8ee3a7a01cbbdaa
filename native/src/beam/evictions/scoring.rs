//! Scoring of cache candidates: an estimate of how likely each is to fail later. Lower is better.

use super::candidate::CacheCandidate;
use super::cursor::Cursor;
use super::upcoming::Upcoming;
use super::{HIT, NEVER, PUT};
use crate::beam::backtracking::jitter;

/// The fixed-point value of 1, for probabilities and urgencies.
const ONE: i64 = 1 << 10;
/// Weights of a put without a position, and of a key that must be evicted, as their deadlines approach.
const UNPLACED_WEIGHT: i64 = 32;
const EVICTION_WEIGHT: i64 = 16;
/// Weights of a put and of a hit that were applied although they could have been applied later.
const EARLY_PUT_WEIGHT: i64 = 8;
const EARLY_HIT_WEIGHT: i64 = 32;
/// Weight of an entry with outstanding hits.
const WANTED_WEIGHT: i64 = 8;
/// Weight of an entry that is likely to be evicted too early or too late.
const FAILURE_WEIGHT: i64 = 64;
/// The multiplier of every term before any failure.
const DEFAULT_MULTIPLIER: i64 = 16;

/// A bit set of keys, modulo 128.
type Keys = u128;

fn key_set(keys: impl IntoIterator<Item = u32>) -> Keys {
    keys.into_iter().fold(0, |all, key| all | 1 << (key % Keys::BITS))
}

/// Ascending times, each with the set of keys whose time is not later.
#[derive(Default)]
struct Horizon(Vec<(u32, Keys)>);

impl Horizon {
    fn rebuild(&mut self, times: impl Iterator<Item = u32>) {
        self.0.clear();
        self.0.extend((0..).zip(times).map(|(key, time)| (time, key_set([key]))));
        self.0.sort_unstable_by_key(|each| each.0);
        (1..self.0.len()).for_each(|at| self.0[at].1 |= self.0[at - 1].1);
    }

    fn before(&self, time: u32) -> Keys {
        self.0.partition_point(|each| each.0 < time).checked_sub(1).map_or(0, |at| self.0[at].1)
    }
}

/// Scores candidates by looking at the upcoming operations.
pub struct Scorer {
    /// The average duration of a put or a hit.
    pub span: u64,
    /// How often the beam has become empty at this position. Each failure changes the multipliers of the terms.
    failures: u64,
    uses: Upcoming,
    next: Vec<(u32, u32)>,
    now: u32,
    /// The keys that may be used, and those that must be used, by each future time.
    may: Horizon,
    must: Horizon,
}

impl Scorer {
    pub fn new(at: &Cursor) -> Self {
        let using = at.rows.iter().filter(|row| matches!(row.role, PUT | HIT));
        let sum: u64 = using.clone().map(|row| u64::from(row.deadline - row.began)).sum();
        let (span, keys) = (1 + sum / (1 + using.clone().count() as u64), at.keys.min(Keys::BITS as usize));
        let uses = Upcoming::new(using.map(|row| ((row.key % Keys::BITS) as usize, (row.began, row.deadline))), keys);
        let (may, must) = Default::default();
        Self { span, failures: 0, uses, next: vec![(0, 0); keys], now: 0, may, must }
    }

    /// Finds the next use of each key after `now`.
    pub fn look_ahead(&mut self, now: u32, failures: u64) {
        for (key, next) in (0..).zip(&mut self.next).filter(|(_, next)| next.0 < now || now < self.now) {
            *next = self.uses.after(key, now);
        }
        (self.now, self.failures) = (now, failures);
        self.may.rebuild(self.next.iter().map(|next| next.0));
        self.must.rebuild(self.next.iter().map(|next| next.1));
    }

    /// Returns the score of a candidate.
    pub fn score(&self, candidate: &CacheCandidate, at: &Cursor) -> i64 {
        let mut score = self.score_entries(candidate, at);
        for row in candidate.used.iter().map(|&each| at.row(each)).filter(|row| row.deadline != NEVER) {
            let weight = if row.role == PUT { EARLY_PUT_WEIGHT } else { EARLY_HIT_WEIGHT };
            score += weight * (ONE - self.urgency(row.deadline)) * self.multiplier(row.began);
        }
        for row in candidate.unplaced.iter().map(|&put| at.row(put)) {
            score += UNPLACED_WEIGHT * self.urgency(row.deadline) * self.multiplier(row.deadline);
        }
        candidate.cost + score / DEFAULT_MULTIPLIER
    }

    /// Scores the entries. An entry is evicted once `capacity` other keys were used, so its fate depends on how many keys
    /// must and may be used before its deadlines.
    fn score_entries(&self, candidate: &CacheCandidate, at: &Cursor) -> i64 {
        let (mut score, mut newer, capacity) = (0, 0, at.capacity as i64);
        let usable = key_set(at.open.iter().filter(|&&each| candidate.can_do(at, each)).map(|&each| at.row(each).key));
        let unplaced = candidate.unplaced.iter().map(|&put| (at.row(put).key, at.row(put).deadline));
        let wanted = candidate.entries.iter().filter(|entry| entry.wanted_from < at.now).map(|entry| entry.key);
        let waiting = key_set(unplaced.clone().map(|(key, _)| key).chain(wanted));
        let unplaced = unplaced.chain(candidate.entries.iter().map(|entry| (entry.key, entry.wanted_by)));
        for (depth, entry) in (0..).zip(candidate.entries.iter().rev()) {
            newer |= key_set([entry.key]);
            let mut early = if entry.wanted_by == NEVER { 0 } else { ONE * WANTED_WEIGHT * (1 + 4 * depth / capacity) };
            if (at.now + 1..NEVER).contains(&entry.wanted_from) {
                let certain = newer
                    | key_set(
                        unplaced.clone().filter(|&(_, deadline)| deadline < entry.wanted_from).map(|(key, _)| key),
                    );
                let (least, most) = self.used_by(entry.wanted_from, certain, usable);
                early += chance(capacity - least, most - capacity);
            }
            let mut late = EVICTION_WEIGHT * self.urgency(entry.evict_by);
            if entry.evict_by != NEVER && at.row(entry.put).last_invoked < at.now {
                let certain = if entry.wanted_by == NEVER { newer | waiting } else { key_set([entry.key]) };
                let (least, most) = self.used_by(entry.evict_by, certain, usable);
                late += chance(most - capacity - 1, capacity + 1 - least);
            }
            score += early * self.multiplier(entry.wanted_by) + late * self.multiplier(entry.evict_by);
        }
        score
    }

    /// Returns the minimum and the maximum number of keys that are used before `time`.
    fn used_by(&self, time: u32, certain: Keys, usable: Keys) -> (i64, i64) {
        let count = |keys: Keys| i64::from(keys.count_ones());
        (count(certain | self.must.before(time)), count(certain | usable | self.may.before(time)))
    }

    fn urgency(&self, time: u32) -> i64 {
        let half = 1 + self.span as i64 / 2;
        match time {
            NEVER => 0,
            _ => ONE * half / (half + i64::from(time - self.now)),
        }
    }

    /// Returns the multiplier of a term: the default, or after a failure a pseudorandom 0 to 16 times the default.
    fn multiplier(&self, time: u32) -> i64 {
        if self.failures == 0 {
            return DEFAULT_MULTIPLIER;
        }
        1 << (jitter(self.failures, time.into()) % 10) >> 1
    }
}

/// Returns the weighted chance of failure, if `slack` keys may go the wrong way and `need` keys must go the right way.
fn chance(slack: i64, need: i64) -> i64 {
    match (slack < 0, need > 0) {
        (true, _) => FAILURE_WEIGHT * ONE * (1 - 2 * slack),
        (_, true) => FAILURE_WEIGHT * ONE * need / (need + slack + 1),
        _ => 0,
    }
}
