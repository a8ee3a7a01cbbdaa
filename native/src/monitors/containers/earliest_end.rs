//! Computes removal deadlines: an element must be gone before an operation observes something that it would hide.

use super::Contents;

/// A Fenwick tree that finds the earliest end among the windows that start after a given moment. It is indexed by
/// window start, in reverse.
pub struct EarliestEnd(Vec<u32>);

impl EarliestEnd {
    /// Starts with the windows of the operations that found the container empty.
    pub fn of(contents: &Contents) -> Self {
        let mut this = Self(vec![contents.moments.never(); contents.moments.never() as usize + 2]);
        for &each in &contents.empty_takes {
            let window = contents.moments.windows[each as usize];
            this.add(window.first, window.last);
        }
        this
    }

    /// Adds a window. O(log(moments)).
    pub fn add(&mut self, first: u32, last: u32) {
        let mut at = self.0.len() - 1 - first as usize;
        while at < self.0.len() {
            self.0[at] = self.0[at].min(last);
            at += at.isolate_lowest_one();
        }
    }

    /// Returns the earliest end of a window that starts after `moment`, or `never`. O(log(moments)).
    pub fn after(&self, moment: u32) -> u32 {
        let (mut at, mut earliest_end) = (self.0.len() - 2 - moment as usize, self.0[0]);
        while at > 0 {
            earliest_end = earliest_end.min(self.0[at]);
            at &= at - 1;
        }
        earliest_end
    }
}
