//! An index of the writers of each key, by chain.

use std::ops::Range;

use crate::clocks::{Chains, Position};
use crate::counting_sort::counting_sort;
use crate::gallop::gallop;

/// A write's row and its position in its chain.
#[derive(Clone, Copy, Default)]
pub struct Write {
    pub row: u32,
    pub position: Position,
}

/// The writers of every key.
pub struct Writers {
    /// The chain of each group. A group holds the writers of one key in one chain.
    chains: Vec<u32>,
    /// The offset of each key's groups.
    first_group: Vec<u32>,
    /// The (index in chain, row) of the writers by group, and the offsets of the groups.
    writers: Vec<(i32, u32)>,
    begins: Vec<u32>,
    /// The (index in chain, group) of the writes by chain, and the offsets of the chains.
    chain_writes: Vec<(i32, u32)>,
    chain_starts: Vec<u32>,
}

impl Writers {
    /// Indexes fewer than 2^32 (row, key) pairs with keys below `keys`. O(writes) if each chain's writes are in order.
    pub fn new(writes: &[[i64; 2]], chains: &Chains, keys: usize) -> Self {
        let by_chain = writes.iter().map(|&[row, key]| {
            let position = chains.positions[row as usize];
            (position.chain as usize, (Write { row: row as u32, position }, key as u32))
        });
        let (mut writes, chain_starts) = counting_sort(by_chain, chains.count);
        for bounds in chain_starts.windows(2) {
            writes[bounds[0] as usize..bounds[1] as usize].sort_by_key(|(write, _)| write.position.index);
        }
        let (mut last, mut groups) = (vec![u32::MAX; keys], Vec::new());
        for &(Write { position, .. }, key) in &writes {
            if std::mem::replace(&mut last[key as usize], position.chain) != position.chain {
                groups.push((key as usize, position.chain));
            }
        }
        let (chains, first_group) = counting_sort(groups.into_iter(), keys);
        let mut group = first_group.clone(); // each key's group in the current chain
        let locate = |&(Write { position, .. }, key): &(Write, u32)| {
            let group = &mut group[key as usize];
            *group += u32::from(chains[*group as usize] != position.chain);
            (position.index, *group)
        };
        let chain_writes: Vec<_> = writes.iter().map(locate).collect();
        let by_group =
            chain_writes.iter().zip(&writes).map(|(&(index, group), (write, _))| (group as usize, (index, write.row)));
        let (writers, begins) = counting_sort(by_group, chains.len());
        Self { chains, first_group, writers, begins, chain_writes, chain_starts }
    }

    fn groups(&self, key: i64) -> Range<usize> {
        self.first_group[key as usize] as usize..self.first_group[key as usize + 1] as usize
    }
}

/// The visible writers of one key, or of all keys, under a clock that only grows.
pub struct VisibleWriters<'a> {
    writers: &'a Writers,
    key: i64,
    /// For each chain, the offset of its first write that is not yet visible.
    next: Vec<u32>,
    /// For each group, the chain index of its last visible writer (or -1), and the offset of the next writer.
    last: Vec<(i32, u32)>,
}

impl<'a> VisibleWriters<'a> {
    /// Creates a cursor for one key, or for all keys if `key` is -1.
    pub fn new(writers: &'a Writers, key: i64) -> Self {
        let (groups, next) = if key < 0 {
            (0..writers.chains.len(), writers.chain_starts.clone())
        } else {
            (writers.groups(key), Vec::new())
        };
        Self { writers, key, next, last: writers.begins[groups].iter().map(|&begin| (-1, begin)).collect() }
    }

    /// Makes the first `counts[chain]` rows of each chain visible. Visible rows stay visible.
    pub fn advance(&mut self, counts: &[i32]) {
        let writers = self.writers;
        if self.key >= 0 {
            for (last, group) in self.last.iter_mut().zip(writers.groups(self.key)) {
                let rest = &writers.writers[last.1 as usize..writers.begins[group + 1] as usize];
                for &(index, _) in rest.iter().take_while(|&&(index, _)| index < counts[writers.chains[group] as usize])
                {
                    *last = (index, last.1 + 1);
                }
            }
            return;
        }
        for (chain, &count) in counts.iter().enumerate() {
            let chain_writes =
                &writers.chain_writes[self.next[chain] as usize..writers.chain_starts[chain + 1] as usize];
            for &(index, group) in chain_writes.iter().take_while(|&&(index, _)| index < count) {
                let last = &mut self.last[group as usize];
                *last = (index, last.1 + 1);
                self.next[chain] += 1;
            }
        }
    }

    /// Appends to `output` the last writer of `key` in each chain whose index is in `known(chain)..seen(chain)`.
    pub fn last(&self, key: i64, upper: impl Fn(usize) -> i32, lower: impl Fn(usize) -> i32, output: &mut Vec<Write>) {
        let groups = self.writers.groups(key);
        let first = if self.key < 0 { 0 } else { groups.start };
        for (&(latest, end), group) in self.last[groups.start - first..groups.end - first].iter().zip(groups) {
            let chain = self.writers.chains[group];
            let lowest = lower(chain as usize);
            if latest < lowest {
                continue;
            }
            let (mut index, mut at) = (latest, end as usize - 1);
            let limit = upper(chain as usize);
            if index >= limit {
                let earlier = &self.writers.writers[self.writers.begins[group] as usize..at];
                let before = gallop(earlier.len(), earlier.len(), |at| earlier[at].0 < limit);
                if before == 0 || earlier[before - 1].0 < lowest {
                    continue;
                }
                index = earlier[before - 1].0;
                at = self.writers.begins[group] as usize + before - 1;
            }
            output.push(Write { row: self.writers.writers[at].1, position: Position { chain, index } });
        }
    }
}
