//! By when something must have gone, since others show what it would hide.

use super::Contents;

/// The earliest end of windows that begin after a moment (a Fenwick tree over their beginnings, the last one first).
pub struct Soonest(Vec<u32>);

impl Soonest {
    /// Of operations that found nothing.
    pub fn of(contents: &Contents) -> Self {
        let mut this = Self(vec![contents.moments.never(); contents.moments.never() as usize + 2]);
        for &each in &contents.vain {
            let window = contents.moments.windows[each as usize];
            this.note(window.first, window.last);
        }
        this
    }

    /// O(log(moments)).
    pub fn note(&mut self, first: u32, last: u32) {
        let mut at = self.0.len() - 1 - first as usize;
        while at < self.0.len() {
            self.0[at] = self.0[at].min(last);
            at += at & at.wrapping_neg();
        }
    }

    /// O(log(moments)).
    pub fn after(&self, moment: u32) -> u32 {
        let (mut at, mut soonest) = (self.0.len() - 2 - moment as usize, self.0[0]);
        while at > 0 {
            soonest = soonest.min(self.0[at]);
            at &= at - 1;
        }
        soonest
    }
}
