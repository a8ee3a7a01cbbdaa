//! Results that are lists, or strings split into parts.

use super::{Object, Operations, NULL};

/// Lists of value codes, concatenated in `elements`.
#[derive(Clone, Debug)]
pub struct Lists {
    pub elements: Vec<u32>,
    /// List i spans `starts[i]..starts[i + 1]`.
    pub starts: Vec<u32>,
}

impl Default for Lists {
    fn default() -> Lists {
        Lists { elements: vec![], starts: vec![0] }
    }
}

impl Lists {
    /// Returns the number of lists.
    pub fn len(&self) -> usize {
        self.starts.len() - 1
    }

    pub fn of(&self, result: u32) -> &[u32] {
        let result = result as usize;
        &self.elements[self.starts[result] as usize..self.starts[result + 1] as usize]
    }
    /// Adds a list and returns its index.
    pub fn push(&mut self, elements: impl IntoIterator<Item = u32>) -> u32 {
        self.elements.extend(elements);
        self.starts.push(self.elements.len() as u32);
        self.len() as u32 - 1
    }
}

/// A sequential model of a collection that is read as a whole.
pub trait Collection: Default {
    /// The kind of operation that returns all elements. All other kinds return null.
    const READ_KIND: u8;
    fn add(&mut self, kind: u8, element: u32);
    fn has_elements(&mut self, elements: &[u32]) -> bool;
}

/// Adapts a `Collection` to `Object`. Caches the latest result, so that equal reads are compared only once.
#[derive(Default)]
pub struct CollectionObject<Inner> {
    inner: Inner,
    latest: Option<u32>,
}

impl<Inner: Collection> Object for CollectionObject<Inner> {
    fn apply(&mut self, kind: u8, first: u32, _: u32) -> Option<u32> {
        self.inner.add(kind, first);
        self.latest = None;
        Some(NULL)
    }

    fn replay(&mut self, operations: &Operations, each: usize) -> bool {
        let (kind, result) = (operations.kind[each], operations.result[each]);
        if kind != Inner::READ_KIND {
            let returned = self.apply(kind, operations.first[each], 0);
            return operations.result_matches(each, returned);
        }
        let is_pending = operations.is_pending(each);
        let matches = is_pending || self.latest == Some(result) || self.inner.has_elements(operations.lists.of(result));
        self.latest = Some(result);
        matches
    }
}
