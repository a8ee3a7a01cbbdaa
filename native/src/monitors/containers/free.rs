//! Moments at which nothing is in the way.

/// From each moment on the next such one, as far as it is known (a union-find structure).
pub struct Free(Vec<u32>);

impl Free {
    /// All below `count`.
    pub fn new(count: u32) -> Self {
        Self((0..=count).collect())
    }

    pub fn next(&mut self, mut moment: u32) -> u32 {
        while self.0[moment as usize] != moment {
            let next = self.0[moment as usize];
            self.0[moment as usize] = self.0[next as usize];
            moment = next;
        }
        moment
    }

    /// From after one moment to before another, something is in the way.
    pub fn close(&mut self, after: u32, before: u32) {
        self.take(after + 1, before, |_| ());
    }

    /// Closes the moments from one on that are before another, and tells which of them had been free.
    pub fn take(&mut self, from: u32, before: u32, mut taken: impl FnMut(u32)) {
        let mut moment = self.next(from);
        while moment < before {
            taken(moment);
            self.0[moment as usize] = moment + 1;
            moment = self.next(moment);
        }
    }
}
