//! Bit sets of slots: one word for up to 64 concurrent operations, and more words beyond that.

use std::hash::Hash;

/// A set of small numbers.
pub trait Bits: Clone + Eq + Hash {
    /// Returns an empty set for numbers below `width`.
    fn empty(width: usize) -> Self;
    fn has(&self, slot: usize) -> bool;
    fn insert(&mut self, slot: usize);
    fn remove(&mut self, slot: usize);
}

impl<const N: usize> Bits for [u64; N] {
    fn empty(width: usize) -> Self {
        assert!(width <= 64 * N, "{width} slots in {N} words");
        [0; N]
    }

    #[inline]
    fn has(&self, slot: usize) -> bool {
        self[slot / 64] >> (slot % 64) & 1 == 1
    }

    #[inline]
    fn insert(&mut self, slot: usize) {
        self[slot / 64] |= 1 << (slot % 64);
    }

    #[inline]
    fn remove(&mut self, slot: usize) {
        self[slot / 64] &= !(1 << (slot % 64));
    }
}

impl Bits for Box<[u64]> {
    fn empty(width: usize) -> Self {
        vec![0; width.div_ceil(64)].into()
    }

    fn has(&self, slot: usize) -> bool {
        self[slot / 64] >> (slot % 64) & 1 == 1
    }

    fn insert(&mut self, slot: usize) {
        self[slot / 64] |= 1 << (slot % 64);
    }

    fn remove(&mut self, slot: usize) {
        self[slot / 64] &= !(1 << (slot % 64));
    }
}

#[cfg(test)]
mod tests {
    use super::Bits;

    fn check_insert_and_remove<B: Bits>(width: usize) {
        let mut set = B::empty(width);
        set.insert(0);
        set.insert(width - 1);
        assert!(set.has(0) && set.has(width - 1) && !set.has(1));
        set.remove(width - 1);
        assert!(set.has(0) && !set.has(width - 1));
    }

    #[test]
    fn insert_and_remove_work_at_every_width() {
        check_insert_and_remove::<[u64; 1]>(64);
        check_insert_and_remove::<[u64; 4]>(256);
        check_insert_and_remove::<Box<[u64]>>(1000);
    }
}
