//! Interns lists, because results are integers.

use std::cell::RefCell;

use rustc_hash::FxHashMap;

use crate::monitors::lists::Lists;

/// The lists returned so far.
#[derive(Clone, Default)]
pub struct Codes(RefCell<(FxHashMap<Vec<u32>, u32>, Lists)>);

impl Codes {
    pub fn of(&self, list: Vec<u32>) -> u32 {
        let (codes, lists) = &mut *self.0.borrow_mut();
        *codes.entry(list).or_insert_with_key(|list| lists.push(list.iter().copied()))
    }

    pub fn lists(&self) -> Lists {
        self.0.borrow().1.clone()
    }
}
