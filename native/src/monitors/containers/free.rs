//! Tracks the moments that no element blocks.

/// A union-find structure that maps each moment to the next free moment.
pub struct FreeMoments(Vec<u32>);

impl FreeMoments {
    /// Starts with all moments below `count` free.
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

    /// Blocks the moments strictly between `after` and `before`.
    pub fn block(&mut self, after: u32, before: u32) {
        self.take(after + 1, before, |_| ());
    }

    /// Blocks the moments in `from..before`, and calls `taken` for each that was free.
    pub fn take(&mut self, from: u32, before: u32, mut taken: impl FnMut(u32)) {
        let mut moment = self.next(from);
        while moment < before {
            taken(moment);
            self.0[moment as usize] = moment + 1;
            moment = self.next(moment);
        }
    }
}
