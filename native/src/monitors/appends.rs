//! Linearizability monitor for append-only lists and strings.
//!
//! `PUT` replaces the contents with one element, `APPEND` adds one, and `GET` returns all. Runs `chains` if all
//! elements are unique, and `duplicate_appends` otherwise.
//!
//! Cost: O(operations + total length of the results).

use super::chains::{self, GET, PUT};
use super::lists::Shown;
use super::{namesakes, Decision, Operations};

/// The sequential model: the last put and the elements appended since.
#[derive(Default)]
pub struct Appends(Vec<u32>);

impl Shown for Appends {
    const SHOWS: u8 = GET;

    fn add(&mut self, deed: u8, element: u32) {
        if deed == PUT {
            self.0.clear();
        }
        self.0.push(element);
    }

    fn is(&mut self, elements: &[u32]) -> bool {
        self.0 == elements
    }
}

pub fn decide(operations: &Operations) -> Decision {
    match chains::decide(operations) {
        Decision::Open => namesakes::decide(operations),
        decision => decision,
    }
}
