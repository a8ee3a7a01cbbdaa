//! The position in the schedule, which all candidates share.

use super::upcoming::Upcoming;
use super::{CacheCall, HIT, MISS, PENDING_GET, PENDING_PUT, PUT};

/// Returns the index of the pool that holds the pending puts, or the pending gets, of a key.
pub fn pool(key: u32, role: u32) -> usize {
    2 * key as usize + usize::from(role == PENDING_PUT)
}

pub struct Cursor<'a> {
    pub rows: &'a [CacheCall],
    pub capacity: usize,
    pub keys: usize,
    /// Hits grouped by their put, and misses grouped by their key.
    pub hits: Upcoming,
    pub misses: Upcoming,
    /// The operations of each pool.
    pub pending: Vec<Vec<u32>>,
    /// The keys that have pending puts.
    pub pending_put_keys: Vec<u32>,
    pub now: u32,
    /// The puts and hits that are open at `now`, sorted by deadline.
    pub open: Vec<u32>,
    /// The number of operations invoked so far.
    pub invoked: usize,
}

impl<'a> Cursor<'a> {
    pub fn new(rows: &'a [CacheCall], capacity: usize) -> Self {
        let keys = rows.iter().map(|row| row.key as usize + 1).max().unwrap_or(0);
        let of = |role| rows.iter().filter(move |row| row.role == role);
        let hits = Upcoming::new(of(HIT).map(|row| (row.source as usize, (row.began, row.deadline))), rows.len());
        let misses = Upcoming::new(of(MISS).map(|row| (row.key as usize, (row.began, row.deadline))), keys);
        let mut pending = vec![vec![]; 2 * keys];
        for (each, row) in (0..).zip(rows).filter(|(_, row)| matches!(row.role, PENDING_PUT | PENDING_GET)) {
            pending[pool(row.key, row.role)].push(each);
        }
        let pending_put_keys = (0..keys as u32).filter(|&key| !pending[pool(key, PENDING_PUT)].is_empty()).collect();
        Self { rows, capacity, keys, hits, misses, pending, pending_put_keys, now: 0, open: vec![], invoked: 0 }
    }

    pub fn row(&self, each: u32) -> &CacheCall {
        &self.rows[each as usize]
    }

    /// Advances to time `now`, and returns the puts that were invoked in the meantime.
    pub fn advance(&mut self, now: u32) -> impl Iterator<Item = u32> + Clone + 'a {
        let (rows, before) = (self.rows, self.invoked);
        self.now = now;
        self.open.retain(|&each| rows[each as usize].deadline >= now);
        while let Some(row) = rows.get(self.invoked).filter(|row| row.began < now) {
            if matches!(row.role, PUT | HIT) {
                let index = self.open.partition_point(|&each| rows[each as usize].deadline <= row.deadline);
                self.open.insert(index, self.invoked as u32);
            }
            self.invoked += 1;
        }
        (before as u32..self.invoked as u32).filter(move |&each| rows[each as usize].role == PUT)
    }
}
