//! Counters and balances: a state is the number of some sums, which are counted from what they were at first.

use std::convert::Infallible;

use rustc_hash::FxHashMap;

use super::Model;

/// One form. For some sums: which, what is added, and between what it has to be. Then whether it may have been refused, and
/// whether it may as well have had no effect.
pub type Shifts = (Vec<(usize, i32, Option<i64>, Option<i64>)>, bool, bool);

pub struct Sums<'a> {
    forms: &'a [Shifts],
    /// The sums of all states, one state after the other.
    states: Vec<i64>,
    numbers: FxHashMap<Box<[i64]>, u32>,
    next: Vec<i64>,
}

impl<'a> Sums<'a> {
    pub fn new(forms: &'a [Shifts], count: usize) -> Self {
        let next = vec![0; count];
        Sums { forms, states: next.clone(), numbers: FxHashMap::from_iter([(next[..].into(), 0)]), next }
    }
}

impl Model for Sums<'_> {
    type Fault = Infallible;

    #[inline]
    fn step(&mut self, state: u32, form: u32, after: &mut Vec<u32>) -> Result<(), Infallible> {
        let (shifts, is_pending, optional) = &self.forms[form as usize];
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
