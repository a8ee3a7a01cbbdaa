//! Lists and strings that grow at their end: `PUT` replaces all by one element, `APPEND` adds one, `GET` answers all.

use super::lists::Shown;
use super::{chains, namesakes, Decision, Operations};

pub const PUT: u8 = 0;
pub const APPEND: u8 = 1;
pub const GET: u8 = 2;

/// What was added since the last put.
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

/// O(operations + elements of the answers).
pub fn decide(operations: &Operations) -> Decision {
    match chains::decide(operations) {
        Decision::Open => namesakes::decide(operations),
        decision => decision,
    }
}
