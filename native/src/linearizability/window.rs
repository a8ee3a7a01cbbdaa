//! The operations that are open at a level. `search.rs` defines level, rank, slot and open.

use std::collections::BTreeMap;

use super::{Subhistory, NEVER};

/// The pending operations with one signature, oldest first.
pub struct Pending {
    pub signature: u32,
    pub operations: Vec<u32>,
    began: Vec<i64>,
}

/// A sliding window of open operations. A completed operation is identified by its rank in completion order.
pub struct Window {
    /// By rank: the operation index, signature, slot and completion. Operations open at the same time differ in slot.
    pub operation: Vec<u32>,
    pub signature: Vec<u32>,
    pub slot: Vec<u32>,
    completion: Vec<i64>,
    /// The number of slots.
    pub width: usize,
    pub pending: Vec<Pending>,
    /// The ranks in invocation order. Those that enter at a level start at `entering_from[level]`.
    entering: Vec<u32>,
    entering_from: Vec<u32>,
    level: usize,
    /// The open ranks in descending order.
    open: Vec<u32>,
}

impl Window {
    pub fn new(subhistory: &Subhistory) -> Self {
        let mut operation: Vec<u32> =
            (0..subhistory.signature.len() as u32).filter(|&at| subhistory.ended[at as usize] != NEVER).collect();
        operation.sort_unstable_by_key(|&at| subhistory.ended[at as usize]);
        let completion: Vec<i64> = operation.iter().map(|&at| subhistory.ended[at as usize]).collect();
        let mut entering: Vec<u32> = (0..operation.len() as u32).collect();
        entering.sort_unstable_by_key(|&rank| subhistory.began[operation[rank as usize] as usize]);
        let mut window = Window {
            signature: operation.iter().map(|&at| subhistory.signature[at as usize]).collect(),
            slot: vec![0; operation.len()],
            completion,
            width: 0,
            pending: group_pending(subhistory),
            entering,
            entering_from: Vec::with_capacity(operation.len() + 1),
            level: 0,
            open: Vec::new(),
            operation,
        };
        window.assign_slots(subhistory);
        if !window.operation.is_empty() {
            window.enter();
        }
        window
    }

    /// Computes the level at which each operation enters, and assigns the slots.
    fn assign_slots(&mut self, subhistory: &Subhistory) {
        let mut free: Vec<u32> = Vec::new();
        let mut next = 0;
        for (level, &completion) in self.completion.iter().enumerate() {
            self.entering_from.push(next as u32);
            while let Some(&rank) = self.entering.get(next) {
                if subhistory.began[self.operation[rank as usize] as usize] > completion {
                    break;
                }
                self.slot[rank as usize] = free.pop().unwrap_or_else(|| {
                    self.width += 1;
                    self.width as u32 - 1
                });
                next += 1;
            }
            free.push(self.slot[level]);
        }
        self.entering_from.push(next as u32);
    }

    /// Returns the number of completions.
    pub fn levels(&self) -> usize {
        self.operation.len()
    }

    /// Moves the window forward or backward to `level`.
    pub fn seek(&mut self, level: usize) {
        while self.level < level {
            self.open.pop();
            self.level += 1;
            self.enter();
        }
        while self.level > level {
            let (from, to) = self.entering_at(self.level);
            for rank in &self.entering[from..to] {
                let at = self.open.iter().position(|each| each == rank).expect("an entered operation is open");
                self.open.remove(at);
            }
            self.level -= 1;
            self.open.push(self.level as u32);
        }
    }

    /// Returns the rank of the open operation with this index in completion order.
    #[inline]
    pub fn open(&self, index: usize) -> Option<u32> {
        self.open.iter().rev().nth(index).copied()
    }

    /// Returns the number of open operations, not counting pending ones.
    pub fn open_count(&self) -> usize {
        self.open.len()
    }

    /// Returns how many of these pending operations were invoked before the current level's completion.
    pub fn available(&self, pending: &Pending) -> usize {
        let completion = self.completion[self.level];
        pending.began.partition_point(|&began| began < completion)
    }

    fn enter(&mut self) {
        let (from, to) = self.entering_at(self.level);
        for &rank in &self.entering[from..to] {
            let at = self.open.partition_point(|&each| each > rank);
            self.open.insert(at, rank);
        }
    }

    fn entering_at(&self, level: usize) -> (usize, usize) {
        (self.entering_from[level] as usize, self.entering_from[level + 1] as usize)
    }
}

/// Groups the pending operations by signature, in descending order of each signature's first invocation.
fn group_pending(subhistory: &Subhistory) -> Vec<Pending> {
    let mut groups: Vec<Pending> = Vec::new();
    let mut group_of: BTreeMap<u32, usize> = BTreeMap::new();
    for (at, &signature) in subhistory.signature.iter().enumerate() {
        if subhistory.ended[at] == NEVER {
            let index = *group_of.entry(signature).or_insert_with(|| {
                groups.push(Pending { signature, operations: Vec::new(), began: Vec::new() });
                groups.len() - 1
            });
            groups[index].operations.push(at as u32);
            groups[index].began.push(subhistory.began[at]);
        }
    }
    groups.reverse();
    groups
}
