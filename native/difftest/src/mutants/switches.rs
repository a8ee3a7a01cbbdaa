//! The runtime switches inserted at each mutation site. A site checks whether its mutant is enabled only if the
//! mutation would change the value.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use crate::monitors::Operations;

pub const ORIGINAL: usize = usize::MAX;
pub static ENABLED: AtomicUsize = AtomicUsize::new(ORIGINAL);
/// Whether each mutant's switch has been checked.
pub static REACHED: [AtomicBool; 1 << 13] = [const { AtomicBool::new(false) }; 1 << 13];

#[inline]
pub fn on(mutant: usize) -> bool {
    REACHED[mutant].store(true, Relaxed);
    ENABLED.load(Relaxed) == mutant
}

#[inline]
pub fn either<Item: PartialEq>(mutant: usize, original: Item, changed: Item) -> Item {
    if original != changed && on(mutant) {
        changed
    } else {
        original
    }
}

/// Switchable `min` and `max`. Mutant `mutant` returns `self`, and `mutant + 1` returns `other`.
pub trait Bounded: Ord + Copy {
    fn switched_min(self, mutant: usize, other: Self) -> Self {
        bound(mutant, self.min(other), [self, other])
    }

    fn switched_max(self, mutant: usize, other: Self) -> Self {
        bound(mutant, self.max(other), [self, other])
    }
}

fn bound<Item: Ord + Copy>(mutant: usize, original: Item, sides: [Item; 2]) -> Item {
    let other = usize::from(original == sides[0]);
    either(mutant + other, original, sides[other])
}

impl<Item: Ord + Copy> Bounded for Item {}

impl Operations {
    #[inline]
    pub fn switched_is_pending(&self, mutant: usize, operation: usize) -> bool {
        either(mutant, self.is_pending(operation), false)
    }
}
