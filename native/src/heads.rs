//! The derived predecessors of writes, used while saturating a view.

use crate::clocks::{raise, Clocks, Position};
use crate::gallop::from_the_end;

/// The heads, by chain. A head is a write with a derived incoming edge, stored with the clock of its whole past.
pub struct Heads(Vec<Chain>);

struct Chain {
    indices: Vec<i32>,
    clocks: Clocks,
}

impl Heads {
    pub fn new(chains: usize) -> Self {
        Self((0..chains).map(|_| Chain { indices: Vec::new(), clocks: Clocks::new(chains, 0) }).collect())
    }

    /// Merges into `clock` the past of each head that it contains, skipping heads already covered by `joined`.
    pub fn join(&self, clock: &mut [i32], joined: &mut [i32]) {
        for (chain, Chain { indices, clocks }) in self.0.iter().enumerate() {
            if clock[chain] <= joined[chain] {
                continue;
            }
            let last = from_the_end(indices.len(), |at| indices[at] >= clock[chain]);
            if last > 0 && indices[last - 1] >= joined[chain] {
                raise(clock, clocks.at(last - 1));
                raise(joined, clocks.at(last - 1));
            }
        }
    }

    /// Sets the past of `write` to `clock`, which must include its old past, and propagates it to later heads.
    pub fn raise(&mut self, write: Position, clock: &[i32]) {
        let (own, index) = (write.chain as usize, write.index);
        let Chain { indices, clocks } = &mut self.0[own];
        let slot = from_the_end(indices.len(), |at| indices[at] >= index);
        if indices.get(slot) == Some(&index) {
            clocks.at_mut(slot).copy_from_slice(clock);
        } else {
            indices.insert(slot, index);
            clocks.insert(slot, clock);
        }
        for (chain, Chain { indices, clocks }) in self.0.iter_mut().enumerate() {
            let first = from_the_end(indices.len(), |at| clocks.at(at)[own] > index);
            for at in first..indices.len() {
                let is_same_write = chain == own && at == slot;
                if !raise(clocks.at_mut(at), clock) && !is_same_write {
                    break; // clocks grow along a chain, so the later heads are unchanged too
                }
            }
        }
    }
}
