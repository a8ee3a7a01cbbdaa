//! The native model of counters and balances. A state is the code of a vector of sums, relative to their initial
//! values.

use std::convert::Infallible;

use rustc_hash::FxHashMap;

use super::Model;

/// An operation signature: (sum index, delta, lower bound, upper bound) for each affected sum, whether the operation
/// may have been rejected, and whether it may also have had no effect.
pub type Shifts = (Vec<(usize, i32, Option<i64>, Option<i64>)>, bool, bool);

pub struct Sums<'a> {
    signatures: &'a [Shifts],
    /// The sums of all states, concatenated.
    states: Vec<i64>,
    numbers: FxHashMap<Box<[i64]>, u32>,
    next: Vec<i64>,
}

impl<'a> Sums<'a> {
    pub fn new(signatures: &'a [Shifts], count: usize) -> Self {
        let next = vec![0; count];
        Sums { signatures, states: next.clone(), numbers: FxHashMap::from_iter([(next[..].into(), 0)]), next }
    }
}

impl Model for Sums<'_> {
    type Error = Infallible;

    #[inline]
    fn step(&mut self, state: u32, signature: u32, after: &mut Vec<u32>) -> Result<(), Infallible> {
        let (shifts, is_pending, optional) = &self.signatures[signature as usize];
        let sums = &self.states[state as usize * self.next.len()..][..self.next.len()];
        let fits = shifts
            .iter()
            .all(|&(at, _, least, most)| (least.unwrap_or(i64::MIN)..=most.unwrap_or(i64::MAX)).contains(&sums[at]));
        let changes = fits && shifts.iter().any(|shift| shift.1 != 0);
        if *optional || (!changes && (fits || *is_pending)) {
            after.push(state);
        }
        if changes {
            self.next.copy_from_slice(sums);
            shifts.iter().for_each(|&(at, added, ..)| self.next[at] += i64::from(added));
            let number = self.numbers.get(&self.next[..]).copied().unwrap_or_else(|| {
                let number = self.numbers.len() as u32;
                self.states.extend(&self.next);
                self.numbers.insert(self.next[..].into(), number);
                number
            });
            after.push(number);
        }
        Ok(())
    }
}
