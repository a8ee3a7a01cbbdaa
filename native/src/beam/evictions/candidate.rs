//! A candidate of the beam search for caches: the cache's content, and the moves that are possible from it.

use std::hash::BuildHasher;
use std::rc::Rc;

use rustc_hash::FxBuildHasher;

use super::cursor::{pool, Cursor};
use super::{HIT, NEVER, PENDING_GET, PENDING_PUT, PUT};

/// Cost of consuming a pending operation.
const PENDING_COST: i64 = 8 << 10;
/// Extra cost for the last pending operation of a pool. Each other one that remains halves it, up to four times.
const SCARCITY_COST: i64 = 256 << 10;

/// An operation that can be applied, and its cost.
type Offer = (u32, i64);

/// The moves of all candidates, as linked lists: the previous entry, the operation and its time.
pub type Trail = Vec<[u32; 3]>;

/// A key in the cache, with the put that wrote its value.
#[derive(Clone, Copy)]
pub struct CacheEntry {
    pub key: u32,
    pub put: u32,
    /// The earliest completion of a miss invoked since the key was inserted. The key must be evicted by then.
    pub evict_by: u32,
    /// The earliest invocation and the earliest completion among the hits invoked since the entry was last used.
    pub wanted_from: u32,
    pub wanted_by: u32,
}

/// The cache after some moves.
#[derive(Clone)]
pub struct CacheCandidate {
    /// The number of consumed operations in each pool, not counting those in `used`.
    consumed: Rc<Vec<u32>>,
    /// The entries, from least to most recently used.
    pub entries: Vec<CacheEntry>,
    /// The open puts that have no position yet.
    pub unplaced: Vec<u32>,
    /// The open operations that were applied. The first `recorded` of them are in the trail.
    pub used: Vec<u32>,
    recorded: usize,
    pub trail: u32,
    /// The total cost of the pending operations that were consumed.
    pub cost: i64,
    pub score: i64,
}

impl CacheCandidate {
    pub fn first(at: &Cursor) -> Self {
        let consumed = Rc::new(vec![0; at.pending.len()]);
        Self { consumed, entries: vec![], unplaced: vec![], used: vec![], recorded: 0, trail: NEVER, cost: 0, score: 0 }
    }

    /// Returns a hash of the candidate's remaining obligations. A collision only loses one candidate.
    pub fn obligations(&self) -> u64 {
        let mix = |hash, entry: &CacheEntry| FxBuildHasher.hash_one((hash, entry.key, entry.evict_by, entry.wanted_by));
        self.entries.iter().fold(FxBuildHasher.hash_one(&self.unplaced), mix)
    }

    /// Returns a hash of the obligations and of the operations available to meet them.
    pub fn identity(&self) -> u64 {
        let mix = |hash, entry: &CacheEntry| FxBuildHasher.hash_one((hash, entry.put));
        let used = self.used.iter().map(|&each| FxBuildHasher.hash_one((1u64, each)).wrapping_pow(3));
        used.fold(
            self.entries.iter().fold(FxBuildHasher.hash_one((self.obligations(), self.cost)), mix),
            u64::wrapping_add,
        )
    }

    /// Returns whether everything that is due has a position.
    pub fn meets_deadlines(&self, at: &Cursor) -> bool {
        self.entries.iter().all(|entry| entry.evict_by.min(entry.wanted_by) > at.now)
            && self.unplaced.iter().all(|&put| at.row(put).deadline > at.now)
    }

    /// Returns whether an open operation is unused, and is a put or a hit whose value is cached.
    pub fn can_do(&self, at: &Cursor, each: u32) -> bool {
        let row = at.row(each);
        (row.role != HIT || self.entries.iter().any(|entry| entry.put == row.source)) && !self.used.contains(&each)
    }

    /// Returns whether some operation could be applied now but not later.
    pub fn has_expiring_move(&self, at: &Cursor) -> bool {
        at.open.iter().take_while(|&&each| at.row(each).deadline == at.now).any(|&each| self.can_do(at, each))
    }

    /// Among the puts of a key whose hits have all been invoked, only the one with the earliest deadline is tried. The
    /// others go before it.
    pub fn moves(&self, at: &Cursor, pending_max: usize, successors: &mut Vec<Self>) {
        for (index, entry) in self.entries.iter().enumerate() {
            if index + 1 < self.entries.len() || entry.wanted_from < at.now {
                successors.extend(self.find_get(at, entry).map(|offer| self.copy().get(at, index, offer)));
            }
        }
        let mut keys = vec![];
        for (&put, row) in at.open.iter().map(|put| (put, at.row(*put))) {
            if row.role == PUT && !self.used.contains(&put) && !(row.last_invoked < at.now && keys.contains(&row.key)) {
                keys.extend((row.last_invoked < at.now).then_some(row.key));
                successors.extend(self.put(at, (put, 0)));
            }
        }
        let (last, first) = at.pending_put_keys.split_at(at.now as usize % at.pending_put_keys.len().max(1));
        let pending_put_keys = first.iter().chain(last).filter(|key| !keys.contains(key));
        let offers = pending_put_keys.filter_map(|&key| self.pending(at, key, PENDING_PUT));
        successors.extend(offers.take(pending_max).filter_map(|offer| self.put(at, offer)));
    }

    /// Appends the new moves to the trail, and drops the operations that have completed.
    pub fn commit_moves(&mut self, at: &Cursor, trail: &mut Trail) {
        for &each in &self.used[self.recorded..] {
            trail.push([self.trail, each, at.now]);
            self.trail = trail.len() as u32 - 1;
            let row = at.row(each);
            if row.deadline == NEVER {
                Rc::make_mut(&mut self.consumed)[pool(row.key, row.role)] += 1;
            }
        }
        self.used.retain(|&each| (at.now + 1..NEVER).contains(&at.row(each).deadline));
        self.recorded = self.used.len();
    }

    /// Returns a clone with spare capacity for the next move.
    fn copy(&self) -> Self {
        let mut used = Vec::with_capacity(self.used.len() + 4);
        used.extend(&self.used);
        Self {
            consumed: self.consumed.clone(),
            entries: self.entries.clone(),
            unplaced: self.unplaced.clone(),
            used,
            ..*self
        }
    }

    /// Returns the oldest available pending operation of a pool, with its cost.
    fn pending(&self, at: &Cursor, key: u32, role: u32) -> Option<Offer> {
        let unconsumed = &at.pending[pool(key, role)][self.consumed[pool(key, role)] as usize..];
        let invoked = unconsumed.iter().copied().take_while(|&each| at.row(each).began < at.now);
        let mut free = invoked.filter(|each| !self.used.contains(each));
        Some((free.next()?, PENDING_COST + (SCARCITY_COST >> free.take(4).count())))
    }

    /// Returns the get that can refresh `entry`: the hit that is due first, or else a pending get.
    fn find_get(&self, at: &Cursor, entry: &CacheEntry) -> Option<Offer> {
        let hit = at.open.iter().find(|&&each| at.row(each).source == entry.put && !self.used.contains(&each));
        hit.map(|&each| (each, 0)).or_else(|| self.pending(at, entry.key, PENDING_GET))
    }

    fn get(mut self, at: &Cursor, index: usize, offer: Offer) -> Self {
        let entry = self.entries.remove(index);
        self.touch(at, entry.put, entry.evict_by, offer)
    }

    fn put(&self, at: &Cursor, offer: Offer) -> Option<Self> {
        let (put, row) = (offer.0, at.row(offer.0));
        let same = self.entries.iter().find(|entry| entry.key == row.key);
        let evict_by = same.map_or_else(|| at.misses.after(row.key, at.now).1, |entry| entry.evict_by);
        let has_same_key = |other: u32| at.row(other).key == row.key;
        let is_placed = |other: u32| other == put || (has_same_key(other) && at.row(other).last_invoked < at.now);
        let is_in_the_way =
            |&other: &u32| at.row(other).deadline < row.last_invoked && has_same_key(other) && !is_placed(other);
        if evict_by < row.last_invoked || self.unplaced.iter().any(is_in_the_way) {
            return None;
        }
        let mut ready = self.copy().evict_for(at, row.key)?;
        ready.unplaced.retain(|&other| !is_placed(other));
        Some(ready.touch(at, put, evict_by, offer))
    }

    /// Removes the entry that a put of `key` displaces. An entry with outstanding hits is refreshed first, so that it
    /// outlives the next one.
    fn evict_for(mut self, at: &Cursor, key: u32) -> Option<Self> {
        loop {
            let own = self.entries.iter().position(|entry| entry.key == key);
            if own.is_none() && self.entries.len() < at.capacity {
                return Some(self);
            }
            let index = own.unwrap_or(0);
            if self.entries[index].wanted_by == NEVER {
                self.entries.remove(index);
                return Some(self);
            }
            let rivals = if own.is_none() { &self.entries } else { &self.entries[index..=index] };
            rivals.iter().find(|entry| at.row(entry.put).last_invoked < at.now)?;
            let offer = self.find_get(at, &self.entries[index])?;
            self = self.get(at, index, offer);
        }
    }

    /// Makes the value of `put` the most recently used entry, by applying the offered operation.
    fn touch(mut self, at: &Cursor, put: u32, evict_by: u32, (each, move_cost): Offer) -> Self {
        let (wanted_from, wanted_by) = at.hits.after(put, at.now);
        self.entries.push(CacheEntry { key: at.row(put).key, put, evict_by, wanted_from, wanted_by });
        self.used.push(each);
        self.cost += move_cost;
        self
    }
}
