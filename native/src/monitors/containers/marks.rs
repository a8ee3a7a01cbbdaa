//! A set of moments with predecessor and successor queries.

/// A hierarchical bitmap. Each bit of a higher level records whether one word of the level below is nonzero.
pub struct Marks(Vec<Vec<u64>>);

impl Marks {
    /// Creates an empty set for moments below `count`.
    pub fn new(mut count: usize) -> Self {
        let mut levels = vec![];
        while levels.is_empty() || count > 1 {
            count = count.div_ceil(64);
            levels.push(vec![0; count]);
        }
        Self(levels)
    }

    pub fn insert(&mut self, moment: u32) {
        let mut at = moment as usize;
        for level in &mut self.0 {
            level[at / 64] |= 1 << (at % 64);
            at /= 64;
        }
    }

    /// Returns the last mark before `moment`.
    pub fn before(&self, moment: u32) -> Option<u32> {
        let mut at = moment as usize;
        for (height, level) in self.0.iter().enumerate() {
            let below = level.get(at / 64).map_or(0, |word| word & ((1 << (at % 64)) - 1));
            if below != 0 {
                let found = at / 64 * 64 + below.ilog2() as usize;
                return Some(
                    self.0[..height].iter().rev().fold(found, |at, level| 64 * at + level[at].ilog2() as usize) as u32,
                );
            }
            at /= 64;
        }
        None
    }

    /// Returns the first mark at or after `moment`.
    pub fn from(&self, moment: u32) -> Option<u32> {
        let mut at = moment as usize;
        for (height, level) in self.0.iter().enumerate() {
            let above = level.get(at / 64).map_or(0, |word| word & (u64::MAX << (at % 64)));
            if above != 0 {
                let found = at / 64 * 64 + above.trailing_zeros() as usize;
                let down = self.0[..height].iter().rev();
                return Some(down.fold(found, |at, level| 64 * at + level[at].trailing_zeros() as usize) as u32);
            }
            at = at / 64 + 1;
        }
        None
    }
}
