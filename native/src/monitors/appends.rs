//! Linearizability monitor for append-only lists and strings.
//!
//! `PUT` replaces the contents with one element, `APPEND` adds one, and `GET` returns all. Runs `chains` if all
//! elements are unique, and `duplicate_appends` otherwise.
//!
//! Cost: O(operations + total length of the results).

use super::chains::{self, GET, PUT};
use super::lists::Collection;
use super::{duplicate_appends, Decision, Operations};

/// The sequential model: the last put and the elements appended since.
#[derive(Default)]
pub struct Appends(Vec<u32>);

impl Collection for Appends {
    const READ_KIND: u8 = GET;

    fn add(&mut self, kind: u8, element: u32) {
        if kind == PUT {
            self.0.clear();
        }
        self.0.push(element);
    }

    fn has_elements(&mut self, elements: &[u32]) -> bool {
        self.0 == elements
    }
}

pub fn decide(operations: &Operations) -> Decision {
    match chains::decide(operations) {
        Decision::Undecided => duplicate_appends::decide(operations),
        decision => decision,
    }
}
