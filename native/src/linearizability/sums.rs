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
    codes: FxHashMap<Box<[i64]>, u32>,
    next: Vec<i64>,
}

impl<'a> Sums<'a> {
    pub fn new(signatures: &'a [Shifts], sum_count: usize) -> Self {
        let next = vec![0; sum_count];
        Sums { signatures, states: next.clone(), codes: FxHashMap::from_iter([(next[..].into(), 0)]), next }
    }
}

impl Model for Sums<'_> {
    type Error = Infallible;

    #[inline]
    fn step(&mut self, state: u32, signature: u32, successors: &mut Vec<u32>) -> Result<(), Infallible> {
        let (shifts, is_pending, optional) = &self.signatures[signature as usize];
        let sums = &self.states[state as usize * self.next.len()..][..self.next.len()];
        let is_in_bounds = shifts
            .iter()
            .all(|&(at, _, lower, upper)| (lower.unwrap_or(i64::MIN)..=upper.unwrap_or(i64::MAX)).contains(&sums[at]));
        let changes = is_in_bounds && shifts.iter().any(|shift| shift.1 != 0);
        if *optional || (!changes && (is_in_bounds || *is_pending)) {
            successors.push(state);
        }
        if changes {
            self.next.copy_from_slice(sums);
            shifts.iter().for_each(|&(at, delta, ..)| self.next[at] += i64::from(delta));
            let code = self.codes.get(&self.next[..]).copied().unwrap_or_else(|| {
                let code = self.codes.len() as u32;
                self.states.extend(&self.next);
                self.codes.insert(self.next[..].into(), code);
                code
            });
            successors.push(code);
        }
        Ok(())
    }
}
