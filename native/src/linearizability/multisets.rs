//! Interned multisets of the pending operations that took effect, and a fast hasher for small keys.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};

/// A hash map for integer keys. It does not resist adversarial keys.
pub type Map<K, V> = HashMap<K, V, BuildHasherDefault<MixHasher>>;

/// A multiply-and-rotate hasher in the style of FxHash.
#[derive(Default)]
pub struct MixHasher(u64);

impl Hasher for MixHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            self.write_u64(byte.into());
        }
    }

    #[inline]
    fn write_u32(&mut self, word: u32) {
        self.write_u64(word.into());
    }

    #[inline]
    fn write_u64(&mut self, word: u64) {
        self.0 = (self.0.rotate_left(5) ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.0 ^= self.0 >> 32;
    }

    #[inline]
    fn write_usize(&mut self, word: usize) {
        self.write_u64(word as u64);
    }
}

/// The code of the empty multiset.
pub const NONE_USED: u32 = 0;

/// (signature, multiplicity) pairs, sorted by signature.
type Counts = Vec<(u32, u32)>;

/// An intern table for multisets of signatures.
pub struct Multisets {
    multisets: Vec<Counts>,
    codes: Map<Counts, u32>,
    extended: Map<(u32, u32), u32>,
}

impl Multisets {
    pub fn new() -> Self {
        let codes = Map::from_iter([(Vec::new(), NONE_USED)]);
        Multisets { multisets: vec![Vec::new()], codes, extended: Map::default() }
    }

    /// Returns the multiplicity of a signature in a multiset.
    pub fn count(&self, used: u32, signature: u32) -> usize {
        let counts = &self.multisets[used as usize];
        counts.binary_search_by_key(&signature, |&(each, _)| each).map_or(0, |at| counts[at].1 as usize)
    }

    /// Returns the multiset with one more occurrence of a signature.
    pub fn with(&mut self, used: u32, signature: u32) -> u32 {
        if let Some(&cached) = self.extended.get(&(used, signature)) {
            return cached;
        }
        let mut counts = self.multisets[used as usize].clone();
        match counts.binary_search_by_key(&signature, |&(each, _)| each) {
            Ok(at) => counts[at].1 += 1,
            Err(at) => counts.insert(at, (signature, 1)),
        }
        let code = *self.codes.entry(counts).or_insert_with_key(|counts| {
            self.multisets.push(counts.clone());
            self.multisets.len() as u32 - 1
        });
        self.extended.insert((used, signature), code);
        code
    }

    /// Returns whether `subset` is a sub-multiset of `superset`.
    pub fn is_subset(&self, subset: u32, superset: u32) -> bool {
        if subset == NONE_USED || subset == superset {
            return true;
        }
        let mut rest = self.multisets[superset as usize].iter();
        let required = &self.multisets[subset as usize];
        required.iter().all(|&(signature, times)| {
            rest.by_ref()
                .find(|each| each.0 >= signature)
                .is_some_and(|&(same, more)| same == signature && times <= more)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subsets_respect_multiplicities() {
        let mut used = Multisets::new();
        let one = used.with(NONE_USED, 5);
        let other = used.with(NONE_USED, 3);
        let both = used.with(one, 3);
        assert_eq!(both, used.with(other, 5));
        let twice = used.with(both, 5);
        let more = used.with(twice, 9);
        assert!(
            used.is_subset(one, both)
                && used.is_subset(other, both)
                && used.is_subset(both, twice)
                && used.is_subset(one, more)
        );
        assert!(!used.is_subset(one, other) && !used.is_subset(twice, both) && !used.is_subset(more, twice));
        assert_eq!((used.count(twice, 5), used.count(twice, 3), used.count(one, 3)), (2, 1, 0));
    }
}
