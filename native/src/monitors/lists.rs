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

    pub fn of(&self, answer: u32) -> &[u32] {
        let answer = answer as usize;
        &self.elements[self.starts[answer] as usize..self.starts[answer + 1] as usize]
    }
    /// Adds a list and returns its index.
    pub fn push(&mut self, elements: impl IntoIterator<Item = u32>) -> u32 {
        self.elements.extend(elements);
        self.starts.push(self.elements.len() as u32);
        self.len() as u32 - 1
    }
}

/// A sequential model of a collection that is read as a whole.
pub trait Shown: Default {
    /// The kind of operation that returns all elements. All other kinds return null.
    const SHOWS: u8;
    fn add(&mut self, deed: u8, element: u32);
    fn is(&mut self, elements: &[u32]) -> bool;
}

/// Adapts a `Collection` to `Object`. Caches the latest result, so that equal reads are compared only once.
#[derive(Default)]
pub struct Showing<Held> {
    held: Held,
    latest: Option<u32>,
}

impl<Held: Shown> Object for Showing<Held> {
    fn answer(&mut self, deed: u8, first: u32, _: u32) -> Option<u32> {
        self.held.add(deed, first);
        self.latest = None;
        Some(NULL)
    }

    fn does(&mut self, operations: &Operations, each: usize) -> bool {
        let (deed, answer) = (operations.deed[each], operations.answer[each]);
        if deed != Held::SHOWS {
            let said = self.answer(deed, operations.first[each], 0);
            return operations.may_answer(each, said);
        }
        let is_pending = operations.is_pending(each);
        let is_so = is_pending || self.latest == Some(answer) || self.held.is(operations.lists.of(answer));
        self.latest = Some(answer);
        is_so
    }
}
