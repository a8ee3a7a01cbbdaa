//! The visited set: for each configuration, the minimal multisets of pending operations that reached it.

use std::collections::hash_map::Entry;
use std::hash::Hash;

use super::multisets::{Map, Multisets};

/// The flag of an entry with several multisets. The lower bits are then an index into `several`.
const SEVERAL: u32 = 1 << 31;

pub struct Visited<K> {
    entries: Map<K, u32>,
    several: Vec<Vec<u32>>,
}

impl<K: Eq + Hash> Visited<K> {
    pub fn new() -> Self {
        Visited { entries: Map::default(), several: Vec::new() }
    }

    /// Returns whether the configuration was reached with a sub-multiset of `used`.
    pub fn covers(&self, key: &K, used: u32, table: &Multisets) -> bool {
        match self.entries.get(key) {
            None => false,
            Some(&entry) if entry < SEVERAL => table.is_subset(entry, used),
            Some(&entry) => {
                self.several[(entry - SEVERAL) as usize].iter().any(|&earlier| table.is_subset(earlier, used))
            }
        }
    }

    /// Records that the configuration was reached with `used`, and drops the multisets that this dominates.
    pub fn insert(&mut self, key: K, used: u32, table: &Multisets) {
        match self.entries.entry(key) {
            Entry::Vacant(vacant) => {
                vacant.insert(used);
            }
            Entry::Occupied(mut occupied) => {
                let entry = *occupied.get();
                if entry >= SEVERAL {
                    let multisets = &mut self.several[(entry - SEVERAL) as usize];
                    multisets.retain(|&each| !table.is_subset(used, each));
                    multisets.push(used);
                } else if table.is_subset(used, entry) {
                    occupied.insert(used);
                } else {
                    occupied.insert(SEVERAL + self.several.len() as u32);
                    self.several.push(vec![entry, used]);
                }
            }
        }
    }
}
