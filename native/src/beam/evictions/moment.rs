//! What all guesses have in common when something is due.

use super::upcoming::Upcoming;
use super::{CacheCall, HIT, LOST_GET, LOST_PUT, MISS, PUT};

/// The number of the lost puts of a key, or of its lost gets.
pub fn pool(key: u32, role: u32) -> usize {
    2 * key as usize + usize::from(role == LOST_PUT)
}

pub struct CacheMoment<'a> {
    pub rows: &'a [CacheCall],
    pub room: usize,
    pub keys: usize,
    pub hits: Upcoming,
    pub misses: Upcoming,
    pub lost: Vec<Vec<u32>>,
    pub losing: Vec<u32>,
    pub now: u32,
    pub open: Vec<u32>,
    pub begun: usize,
}

impl<'a> CacheMoment<'a> {
    pub fn new(rows: &'a [CacheCall], room: usize) -> Self {
        let keys = rows.iter().map(|row| row.key as usize + 1).max().unwrap_or(0);
        let of = |role| rows.iter().filter(move |row| row.role == role);
        let hits = Upcoming::new(of(HIT).map(|row| (row.source as usize, (row.began, row.due))), rows.len());
        let misses = Upcoming::new(of(MISS).map(|row| (row.key as usize, (row.began, row.due))), keys);
        let mut lost = vec![vec![]; 2 * keys];
        for (each, row) in (0..).zip(rows).filter(|(_, row)| matches!(row.role, LOST_PUT | LOST_GET)) {
            lost[pool(row.key, row.role)].push(each);
        }
        let losing = (0..keys as u32).filter(|&key| !lost[pool(key, LOST_PUT)].is_empty()).collect();
        Self { rows, room, keys, hits, misses, lost, losing, now: 0, open: vec![], begun: 0 }
    }

    pub fn row(&self, each: u32) -> &CacheCall {
        &self.rows[each as usize]
    }

    /// Goes on to this time; answers the puts that began meanwhile.
    pub fn advance(&mut self, now: u32) -> impl Iterator<Item = u32> + Clone + 'a {
        let (rows, before) = (self.rows, self.begun);
        self.now = now;
        self.open.retain(|&each| rows[each as usize].due >= now);
        while let Some(row) = rows.get(self.begun).filter(|row| row.began < now) {
            if matches!(row.role, PUT | HIT) {
                let place = self.open.partition_point(|&each| rows[each as usize].due <= row.due);
                self.open.insert(place, self.begun as u32);
            }
            self.begun += 1;
        }
        (before as u32..self.begun as u32).filter(move |&each| rows[each as usize].role == PUT)
    }
}
