//! The derived predecessors of writes, used while saturating a view.

use crate::clocks::{raise, Clocks, Position};
use crate::gallop::from_the_end;

/// The heads, by chain. A head is a write with a derived incoming edge, stored with the clock of its whole past.
pub struct Heads(Vec<Chain>);

struct Chain {
    places: Vec<i32>,
    clocks: Clocks,
}

impl Heads {
    pub fn new(chains: usize) -> Self {
        Self((0..chains).map(|_| Chain { places: Vec::new(), clocks: Clocks::new(chains, 0) }).collect())
    }

    /// Merges into `clock` the past of each head that it contains, skipping heads already covered by `joined`.
    pub fn join(&self, clock: &mut [i32], joined: &mut [i32]) {
        for (chain, Chain { places, clocks }) in self.0.iter().enumerate() {
            if clock[chain] <= joined[chain] {
                continue;
            }
            let last = from_the_end(places.len(), |at| places[at] >= clock[chain]);
            if last > 0 && places[last - 1] >= joined[chain] {
                raise(clock, clocks.at(last - 1));
                raise(joined, clocks.at(last - 1));
            }
        }
    }

    /// Sets the past of `write` to `clock`, which must include its old past, and propagates it to later heads.
    pub fn raise(&mut self, write: Position, clock: &[i32]) {
        let (own, place) = (write.chain as usize, write.place);
        let Chain { places, clocks } = &mut self.0[own];
        let slot = from_the_end(places.len(), |at| places[at] >= place);
        if places.get(slot) == Some(&place) {
            clocks.at_mut(slot).copy_from_slice(clock);
        } else {
            places.insert(slot, place);
            clocks.insert(slot, clock);
        }
        for (chain, Chain { places, clocks }) in self.0.iter_mut().enumerate() {
            let first = from_the_end(places.len(), |at| clocks.at(at)[own] > place);
            for at in first..places.len() {
                let is_it = chain == own && at == slot;
                if !raise(clocks.at_mut(at), clock) && !is_it {
                    break; // clocks grow along a chain, so the later heads are unchanged too
                }
            }
        }
    }
}
