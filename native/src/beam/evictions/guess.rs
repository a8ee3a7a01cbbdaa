//! What the cache may hold now, and what can be done to it.

use std::hash::BuildHasher;
use std::rc::Rc;

use rustc_hash::FxBuildHasher;

use super::moment::{pool, CacheMoment};
use super::{HIT, LOST_GET, LOST_PUT, NEVER, PUT};

const PRICE: i64 = 8 << 10;
const SCARCITY: i64 = 256 << 10;

/// An operation that can be done, and its price.
type Offer = (u32, i64);

/// Deeds: where the one before stands, the operation, and its time.
pub type Trail = Vec<[u32; 3]>;

#[derive(Clone, Copy)]
pub struct CacheEntry {
    pub key: u32,
    pub put: u32,
    pub gone_by: u32,
    pub wanted_from: u32,
    pub wanted_by: u32,
}

#[derive(Clone)]
pub struct CacheGuess {
    spent: Rc<Vec<u32>>,
    pub kept: Vec<CacheEntry>,
    pub owed: Vec<u32>,
    pub used: Vec<u32>,
    noted: usize,
    pub trail: u32,
    pub paid: i64,
    pub risk: i64,
}

impl CacheGuess {
    pub fn first(at: &CacheMoment) -> Self {
        let spent = Rc::new(vec![0; at.lost.len()]);
        Self { spent, kept: vec![], owed: vec![], used: vec![], noted: 0, trail: NEVER, paid: 0, risk: 0 }
    }

    /// A hash: two that share it by chance cost one guess.
    pub fn outlook(&self) -> u64 {
        let mix = |hash, entry: &CacheEntry| FxBuildHasher.hash_one((hash, entry.key, entry.gone_by, entry.wanted_by));
        self.kept.iter().fold(FxBuildHasher.hash_one(&self.owed), mix)
    }

    /// Likewise.
    pub fn identity(&self) -> u64 {
        let mix = |hash, entry: &CacheEntry| FxBuildHasher.hash_one((hash, entry.put));
        let used = self.used.iter().map(|&each| FxBuildHasher.hash_one((1u64, each)).wrapping_pow(3));
        used.fold(self.kept.iter().fold(FxBuildHasher.hash_one((self.outlook(), self.paid)), mix), u64::wrapping_add)
    }

    pub fn is_in_time(&self, at: &CacheMoment) -> bool {
        self.kept.iter().all(|entry| entry.gone_by.min(entry.wanted_by) > at.now)
            && self.owed.iter().all(|&put| at.row(put).due > at.now)
    }

    pub fn can_do(&self, at: &CacheMoment, each: u32) -> bool {
        let row = at.row(each);
        (row.role != HIT || self.kept.iter().any(|entry| entry.put == row.source)) && !self.used.contains(&each)
    }

    pub fn lets_pass(&self, at: &CacheMoment) -> bool {
        at.open.iter().take_while(|&&each| at.row(each).due == at.now).any(|&each| self.can_do(at, each))
    }

    /// Adds what there is after each get and put that is worth trying.
    pub fn moves(&self, at: &CacheMoment, lost_max: usize, found: &mut Vec<Self>) {
        for (place, entry) in self.kept.iter().enumerate() {
            if place + 1 < self.kept.len() || entry.wanted_from < at.now {
                found.extend(self.getter(at, entry).map(|offer| self.copy().get(at, place, offer)));
            }
        }
        let mut keys = vec![];
        for (&put, row) in at.open.iter().map(|put| (put, at.row(*put))) {
            if row.role == PUT && !self.used.contains(&put) && !(row.whole < at.now && keys.contains(&row.key)) {
                keys.extend((row.whole < at.now).then_some(row.key));
                found.extend(self.put(at, (put, 0)));
            }
        }
        let (last, first) = at.losing.split_at(at.now as usize % at.losing.len().max(1));
        let losing = first.iter().chain(last).filter(|key| !keys.contains(key));
        let offers = losing.filter_map(|&key| self.lost(at, key, LOST_PUT));
        found.extend(offers.take(lost_max).filter_map(|offer| self.put(at, offer)));
    }

    pub fn settle(&mut self, at: &CacheMoment, trail: &mut Trail) {
        for &each in &self.used[self.noted..] {
            trail.push([self.trail, each, at.now]);
            self.trail = trail.len() as u32 - 1;
            let row = at.row(each);
            if row.due == NEVER {
                Rc::make_mut(&mut self.spent)[pool(row.key, row.role)] += 1;
            }
        }
        self.used.retain(|&each| (at.now + 1..NEVER).contains(&at.row(each).due));
        self.noted = self.used.len();
    }

    /// A clone that need not grow for the next move.
    fn copy(&self) -> Self {
        let mut used = Vec::with_capacity(self.used.len() + 4);
        used.extend(&self.used);
        Self { spent: self.spent.clone(), kept: self.kept.clone(), owed: self.owed.clone(), used, ..*self }
    }

    fn lost(&self, at: &CacheMoment, key: u32, role: u32) -> Option<Offer> {
        let left = &at.lost[pool(key, role)][self.spent[pool(key, role)] as usize..];
        let begun = left.iter().copied().take_while(|&each| at.row(each).began < at.now);
        let mut free = begun.filter(|each| !self.used.contains(each));
        Some((free.next()?, PRICE + (SCARCITY >> free.take(4).count())))
    }

    fn getter(&self, at: &CacheMoment, entry: &CacheEntry) -> Option<Offer> {
        let hit = at.open.iter().find(|&&each| at.row(each).source == entry.put && !self.used.contains(&each));
        hit.map(|&each| (each, 0)).or_else(|| self.lost(at, entry.key, LOST_GET))
    }

    fn get(mut self, at: &CacheMoment, place: usize, offer: Offer) -> Self {
        let entry = self.kept.remove(place);
        self.keeping(at, entry.put, entry.gone_by, offer)
    }

    fn put(&self, at: &CacheMoment, offer: Offer) -> Option<Self> {
        let (put, row) = (offer.0, at.row(offer.0));
        let same = self.kept.iter().find(|entry| entry.key == row.key);
        let gone_by = same.map_or_else(|| at.misses.after(row.key, at.now).1, |entry| entry.gone_by);
        let is_mine = |other: u32| at.row(other).key == row.key;
        let is_placed = |other: u32| other == put || (is_mine(other) && at.row(other).whole < at.now);
        let is_in_the_way = |&other: &u32| at.row(other).due < row.whole && is_mine(other) && !is_placed(other);
        if gone_by < row.whole || self.owed.iter().any(is_in_the_way) {
            return None;
        }
        let mut ready = self.copy().with_room(at, row.key)?;
        ready.owed.retain(|&other| !is_placed(other));
        Some(ready.keeping(at, put, gone_by, offer))
    }

    fn with_room(mut self, at: &CacheMoment, key: u32) -> Option<Self> {
        loop {
            let mine = self.kept.iter().position(|entry| entry.key == key);
            if mine.is_none() && self.kept.len() < at.room {
                return Some(self);
            }
            let place = mine.unwrap_or(0);
            if self.kept[place].wanted_by == NEVER {
                self.kept.remove(place);
                return Some(self);
            }
            let rivals = if mine.is_none() { &self.kept } else { &self.kept[place..=place] };
            rivals.iter().find(|entry| at.row(entry.put).whole < at.now)?;
            let offer = self.getter(at, &self.kept[place])?;
            self = self.get(at, place, offer);
        }
    }

    fn keeping(mut self, at: &CacheMoment, put: u32, gone_by: u32, (each, price): Offer) -> Self {
        let (wanted_from, wanted_by) = at.hits.after(put, at.now);
        self.kept.push(CacheEntry { key: at.row(put).key, put, gone_by, wanted_from, wanted_by });
        self.used.push(each);
        self.paid += price;
        self
    }
}
