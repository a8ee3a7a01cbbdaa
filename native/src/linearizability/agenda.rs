//! The priority queue of the best-first search.

use std::collections::BTreeMap;

/// A max-priority queue. Items of equal priority are taken last in, first out.
pub struct Agenda<T> {
    buckets: BTreeMap<i64, Vec<T>>,
}

impl<T> Agenda<T> {
    pub fn new() -> Self {
        Agenda { buckets: BTreeMap::new() }
    }

    pub fn add(&mut self, priority: i64, item: T) {
        self.buckets.entry(priority).or_default().push(item);
    }

    /// Returns the item with the highest priority, if any.
    pub fn best(&mut self) -> Option<&mut T> {
        self.buckets.last_entry().and_then(|bucket| bucket.into_mut().last_mut())
    }

    /// Removes and returns the item with the highest priority.
    pub fn take(&mut self) -> T {
        let mut bucket = self.buckets.last_entry().expect("the agenda is not empty");
        let best = bucket.get_mut().pop().expect("an entry is never empty");
        if bucket.get().is_empty() {
            bucket.remove();
        }
        best
    }

    /// Recomputes all priorities. Items of equal priority keep their order.
    pub fn reprioritize(self, priority: impl Fn(&T) -> i64) -> Self {
        let mut agenda = Agenda::new();
        self.buckets.into_values().flatten().for_each(|item| agenda.add(priority(&item), item));
        agenda
    }
}
