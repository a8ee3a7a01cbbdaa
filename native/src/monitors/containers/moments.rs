//! Discretizes real time into moments: one just before each completion, and one after the last.
//!
//! Anything that happens between two completions can be delayed until just before the later one, so these moments are
//! enough to express every linearization.

use crate::monitors::{Operations, NEVER};

/// An inclusive range of moments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    pub first: u32,
    pub last: u32,
}

pub struct Moments {
    /// The moments at which each operation can take effect.
    pub windows: Vec<Window>,
    /// The operation that completes right after each moment.
    pub ends: Vec<u32>,
}

impl Moments {
    /// O(operations).
    pub fn of(operations: &Operations) -> Self {
        let mut ending = vec![NEVER; operations.latest() as usize + 1];
        for each in (0..operations.len()).filter(|&each| !operations.is_pending(each)) {
            ending[operations.ended[each] as usize] = each as u32;
        }
        let ends: Vec<u32> = ending.into_iter().filter(|&each| each != NEVER).collect();
        let (mut first, last) = (0, ends.len() as u32);
        let window_from = |&began: &u32| {
            let ended = |&&each: &&u32| operations.ended[each as usize] < began;
            first += ends[first as usize..].iter().take_while(ended).count() as u32;
            Window { first, last }
        };
        let mut windows: Vec<Window> = operations.began.iter().map(window_from).collect();
        (0..).zip(&ends).for_each(|(moment, &each)| windows[each as usize].last = moment);
        Self { windows, ends }
    }

    /// Returns the moment after all completions.
    pub fn last(&self) -> u32 {
        self.ends.len() as u32
    }

    /// Returns a sentinel later than every moment, for something that does not happen.
    pub fn never(&self) -> u32 {
        self.last() + 1
    }
}
