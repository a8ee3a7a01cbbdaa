//! Memoizes an external model, so that it is called once per distinct state and signature.

use super::multisets::Map;
use super::Model;

/// A model that caches the results of `compute`.
pub struct Memo<F> {
    compute: F,
    cache: Map<(u32, u32), (u32, u32)>,
    successors: Vec<u32>,
}

impl<F> Memo<F> {
    pub fn new(compute: F) -> Self {
        Memo { compute, cache: Map::default(), successors: Vec::new() }
    }
}

impl<E, F: FnMut(u32, u32) -> Result<Vec<u32>, E>> Model for Memo<F> {
    type Error = E;

    fn step(&mut self, state: u32, signature: u32, output: &mut Vec<u32>) -> Result<(), E> {
        let (from, to) = match self.cache.get(&(state, signature)) {
            Some(&span) => span,
            None => {
                let from = self.successors.len() as u32;
                self.successors.extend((self.compute)(state, signature)?);
                let span = (from, self.successors.len() as u32);
                self.cache.insert((state, signature), span);
                span
            }
        };
        output.extend_from_slice(&self.successors[from as usize..to as usize]);
        Ok(())
    }
}
