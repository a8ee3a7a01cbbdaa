//! Memoizes an external model, so that it is called once per distinct state and signature.

use super::used::Map;
use super::Model;

/// A model that caches the results of `ask`.
pub struct Memo<F> {
    ask: F,
    known: Map<(u32, u32), (u32, u32)>,
    successors: Vec<u32>,
}

impl<F> Memo<F> {
    pub fn new(ask: F) -> Self {
        Memo { ask, known: Map::default(), successors: Vec::new() }
    }
}

impl<E, F: FnMut(u32, u32) -> Result<Vec<u32>, E>> Model for Memo<F> {
    type Error = E;

    fn step(&mut self, state: u32, signature: u32, after: &mut Vec<u32>) -> Result<(), E> {
        let (from, to) = match self.known.get(&(state, signature)) {
            Some(&span) => span,
            None => {
                let from = self.successors.len() as u32;
                self.successors.extend((self.ask)(state, signature)?);
                let span = (from, self.successors.len() as u32);
                self.known.insert((state, signature), span);
                span
            }
        };
        after.extend_from_slice(&self.successors[from as usize..to as usize]);
        Ok(())
    }
}
