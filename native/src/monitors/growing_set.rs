//! Linearizability monitor for a grow-only set: `ADD` inserts an element and `LOOK` returns all, in any order.
//!
//! Reads are ordered by size: a read of k elements has rank 2k. An add goes directly before the first read that
//! contains its element, or last if there is no such read. If several operations add the same element, this applies to
//! the one invoked first. The others may go anywhere after the reads that lack the element.
//!
//! Cost: O(operations + total length of the results).

use super::events::{events, Event};
use super::lists::Collection;
use super::ranks::{order_by_rank, Inversion};
use super::{Decision, Operations, NEVER};

pub const ADD: u8 = 0;
pub const LOOK: u8 = 1;

/// The sequential model. `elements` holds 0 for an absent element, 1 for one not read since it was added, and otherwise
/// the number of the last read that returned it, counted from 2.
#[derive(Default)]
pub struct GrowingSet {
    elements: Vec<u32>,
    count: usize,
    looks: u32,
}

impl Collection for GrowingSet {
    const READ_KIND: u8 = LOOK;

    fn add(&mut self, _: u8, element: u32) {
        let element = element as usize;
        self.elements.resize(self.elements.len().max(element + 1), 0);
        self.count += usize::from(self.elements[element] == 0);
        self.elements[element] = 1;
    }

    fn has_elements(&mut self, elements: &[u32]) -> bool {
        self.looks += 1;
        let look = self.looks + 1;
        let mut is_new = |&each: &u32| {
            self.elements.get_mut(each as usize).is_some_and(|last| ![0, look].contains(&std::mem::replace(last, look)))
        };
        elements.len() == self.count && elements.iter().all(&mut is_new)
    }
}

pub fn decide(operations: &Operations) -> Decision {
    let mut set = Sizes::new(operations);
    set.check_inclusion().and_then(|()| set.order()).map_or_else(Decision::core, Decision::Order)
}

struct Sizes<'a> {
    operations: &'a Operations,
    /// The first operation that added each element, or NEVER.
    adder: Vec<u32>,
    /// For each element, the first of the smallest reads that contain it, or NEVER.
    seen: Vec<u32>,
    /// The size of the largest read.
    size_max: u32,
}

impl<'a> Sizes<'a> {
    fn new(operations: &'a Operations) -> Self {
        let adds = || (0..operations.len()).rev().filter(|&each| operations.kind[each] == ADD);
        let count = adds().map(|each| operations.first[each] as usize + 1).max().unwrap_or(0);
        let mut adder = vec![NEVER; count];
        adds().for_each(|each| adder[operations.first[each] as usize] = each as u32);
        Self { operations, adder, seen: vec![NEVER; count], size_max: 0 }
    }

    fn completed(&self) -> impl Iterator<Item = usize> + 'a {
        let operations = self.operations;
        (0..operations.len()).filter(|&each| !operations.is_pending(each))
    }

    fn size(&self, look: u32) -> u32 {
        self.operations.lists.of(self.operations.result[look as usize]).len() as u32
    }

    /// Checks that each read contains all smaller reads. Returns the conflicting reads otherwise.
    fn check_inclusion(&mut self) -> Result<(), Vec<u32>> {
        let mut first = vec![NEVER; self.operations.lists.len()];
        for look in self.completed().filter(|&each| self.operations.kind[each] == LOOK) {
            let first = &mut first[self.operations.result[look] as usize];
            *first = (*first).min(look as u32);
        }
        let mut looks: Vec<u32> = first.into_iter().filter(|&look| look != NEVER).collect();
        looks.sort_unstable_by_key(|&look| (self.size(look), look));
        let (mut before, mut last_reader) = (None, self.adder.clone()); // each element's last reader, or its adder
        for look in looks {
            let mut shared = 0;
            for &element in self.operations.lists.of(self.operations.result[look as usize]) {
                let entry = last_reader.get_mut(element as usize).filter(|last| ![NEVER, look].contains(last));
                *entry.ok_or_else(|| vec![look])? = look;
                match &mut self.seen[element as usize] {
                    seen if *seen == NEVER => *seen = look,
                    _ => shared += 1,
                }
            }
            if shared != self.size_max {
                return Err(before.into_iter().chain([look]).collect());
            }
            (before, self.size_max) = (Some(look), self.size(look));
        }
        Ok(())
    }

    fn order(&self) -> Result<Vec<u32>, Vec<u32>> {
        order_by_rank(self.operations, &self.ranks(), 2 * self.size_max as usize + 2).map_err(
            |Inversion(first, second)| {
                let unseen = [first, second].iter().all(|&each| self.operations.kind[each as usize] == ADD);
                let witness = unseen.then(|| self.seen[self.operations.first[second as usize] as usize]);
                [first, second].into_iter().chain(witness).collect()
            },
        )
    }

    fn ranks(&self) -> Vec<u32> {
        let mut rank = vec![NEVER; self.operations.len()];
        let mut reached = 0; // the highest rank of any completed operation so far
        for event in events(self.operations) {
            match event {
                Event::Begins(each) => rank[each as usize] = self.rank(each, reached),
                Event::Ends(each) => reached = reached.max(rank[each as usize]),
            }
        }
        rank
    }

    /// Returns an operation's rank, given the highest rank `reached` by operations that completed before it began.
    fn rank(&self, each: u32, reached: u32) -> u32 {
        let (number, element) = (each as usize, self.operations.first[each as usize] as usize);
        let is_pending = self.operations.is_pending(number);
        if self.operations.kind[number] == LOOK {
            return if is_pending { NEVER } else { 2 * self.size(each) };
        }
        match self.seen[element] {
            NEVER if is_pending => NEVER,
            NEVER => 2 * self.size_max + 1,
            look if self.adder[element] == each => 2 * self.size(look) - 1,
            _ if is_pending => NEVER,
            look => reached.max(2 * self.size(look) - 1),
        }
    }
}
