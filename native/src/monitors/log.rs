//! Linearizability monitor for a log: `APPEND` returns the entry's offset and `READ` returns an entry or null.
//!
//! The append of entry k has rank 2k + 1. Reads of that entry come later, and reads that found the offset empty come
//! earlier, each as early as real-time order allows. An offset that no completed append returned is assigned to a
//! pending append: one with the value that was read there, or else the lowest offset to the earliest append. If this
//! assignment is ambiguous and leads to a conflict, the history is left undecided.
//!
//! Cost: O(operations).

use std::collections::{BTreeMap, VecDeque};

use super::events::{events, Event};
use super::ranks::{order_by_rank, Inversion};
use super::{Decision, Object, Operations, NEVER, NULL};

pub const APPEND: u8 = 0;
pub const READ: u8 = 1;

#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Log(Vec<u32>);

impl Object for Log {
    fn apply(&mut self, kind: u8, first: u32, _: u32) -> Option<u32> {
        if kind == READ {
            return Some(self.0.get(first as usize).copied().unwrap_or(NULL));
        }
        self.0.push(first);
        Some(self.0.len() as u32 - 1)
    }
}

pub fn decide(operations: &Operations) -> Decision {
    Entries::of(operations).and_then(|entries| entries.order()).unwrap_or_else(|decision| decision)
}

struct Entries<'a> {
    operations: &'a Operations,
    /// By offset: the append, and the first reader if no completed append returned the offset. NEVER if none.
    adder: Vec<u32>,
    reader: Vec<u32>,
    /// Whether several pending appends could have written an entry that was read.
    is_guess: bool,
}

impl<'a> Entries<'a> {
    fn of(operations: &'a Operations) -> Result<Self, Decision> {
        let appends = operations.kind.iter().filter(|&&kind| kind == APPEND).count();
        let lengths = |&each: &usize| entry_offset(operations, each).map_or(0, |offset| offset as usize + 1);
        let highest = (0..operations.len()).rev().max_by_key(lengths);
        let count = highest.map_or(0, |each| lengths(&each));
        if count > appends {
            return Err(Decision::core(highest.into_iter().map(|each| each as u32).collect()));
        }
        let mut this = Self { operations, adder: vec![NEVER; count], reader: vec![NEVER; count], is_guess: false };
        this.assign_completed()?;
        this.check_reads()?;
        this.assign_pending()?;
        Ok(this)
    }

    fn with_offsets(&self, kind: u8) -> impl Iterator<Item = (u32, usize)> + 'a {
        let operations = self.operations;
        let matching = (0..operations.len()).filter(move |&each| operations.kind[each] == kind);
        matching.filter_map(|each| Some((each as u32, entry_offset(operations, each)? as usize)))
    }

    /// Assigns each completed append to the offset that it returned.
    fn assign_completed(&mut self) -> Result<(), Decision> {
        for (each, offset) in self.with_offsets(APPEND) {
            let before = std::mem::replace(&mut self.adder[offset], each);
            if before != NEVER {
                return Err(Decision::core(vec![before, each]));
            }
        }
        Ok(())
    }

    /// Checks that all reads of an offset agree with each other and with its append.
    fn check_reads(&mut self) -> Result<(), Decision> {
        let Operations { first, result, .. } = self.operations;
        for (each, offset) in self.with_offsets(READ) {
            let (adder, reader) = (self.adder[offset], self.reader[offset]);
            let source = [(adder, first), (reader, result)].into_iter().find(|&(by, _)| by != NEVER);
            match source {
                None => self.reader[offset] = each,
                Some((by, values)) if values[by as usize] != result[each as usize] => {
                    return Err(Decision::core(vec![by, each]));
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    /// Assigns pending appends to the remaining offsets.
    fn assign_pending(&mut self) -> Result<(), Decision> {
        let operations = self.operations;
        let pending =
            || (0..operations.len()).filter(|&each| operations.kind[each] == APPEND && operations.is_pending(each));
        let mut by_value: BTreeMap<u32, VecDeque<u32>> = BTreeMap::new();
        pending().for_each(|each| by_value.entry(operations.first[each]).or_default().push_back(each as u32));
        let mut taken = vec![false; operations.len()];
        for offset in (0..self.adder.len()).filter(|&offset| self.reader[offset] != NEVER) {
            let value = operations.result[self.reader[offset] as usize];
            let Some(adder) = by_value.get_mut(&value).and_then(VecDeque::pop_front) else {
                return Err(Decision::core(self.operations_on(value)));
            };
            (self.adder[offset], taken[adder as usize]) = (adder, true);
        }
        let was_read = |&offset: &usize| self.reader[offset] != NEVER;
        let mut values =
            (0..self.adder.len()).filter(was_read).map(|offset| operations.first[self.adder[offset] as usize]);
        self.is_guess = values.any(|value| !by_value[&value].is_empty());
        let mut unassigned = pending().filter(|&each| !taken[each]);
        for adder in self.adder.iter_mut().filter(|adder| **adder == NEVER) {
            *adder = unassigned.next().expect("there are at least as many appends as offsets") as u32;
        }
        Ok(())
    }

    /// Returns the completed appends of `value`, and the reads of it at offsets that no append returned.
    fn operations_on(&self, value: u32) -> Vec<u32> {
        let appends = self.with_offsets(APPEND).map(|(each, _)| each);
        let appends = appends.filter(|&each| self.operations.first[each as usize] == value);
        let readers = self.reader.iter().copied().filter(|&each| each != NEVER);
        appends.chain(readers.filter(|&each| self.operations.result[each as usize] == value)).collect()
    }

    fn order(&self) -> Result<Decision, Decision> {
        let operations = self.operations;
        let mut rank = vec![NEVER; operations.len()];
        (0..).zip(&self.adder).for_each(|(offset, &each)| rank[each as usize] = 2 * offset + 1);
        let mut cause: Vec<u32> = (0..operations.len() as u32).collect(); // the operation that forces each rank
        let mut reached = (0, 0);
        for event in events(operations) {
            match event {
                Event::Ends(each) => reached = reached.max((rank[each as usize], cause[each as usize])),
                Event::Begins(each)
                    if operations.kind[each as usize] == READ && !operations.is_pending(each as usize) =>
                {
                    let number = each as usize;
                    let rank_min = entry_offset(operations, number).map_or(0, |offset| 2 * offset + 2);
                    (rank[number], cause[number]) = (rank_min, each).max(reached);
                    if operations.result[number] == NULL && rank[number] > 2 * operations.first[number] {
                        return Err(Decision::core(vec![cause[number], each]));
                    }
                }
                Event::Begins(_) => {}
            }
        }
        order_by_rank(operations, &rank, 2 * self.adder.len() + 1)
            .map(Decision::Order)
            .map_err(|Inversion(first, second)| self.core(cause[first as usize], second, rank[second as usize] / 2))
    }

    /// Explains an inversion: `first` proves an entry at or after `offset`, but completed before `second` began.
    fn core(&self, first: u32, second: u32, offset: u32) -> Decision {
        let (operations, reader) = (self.operations, self.reader[offset as usize]);
        if !operations.is_pending(second as usize) {
            return Decision::core(vec![first, second]);
        }
        if reader != NEVER && !self.is_guess {
            let value = operations.result[reader as usize];
            return Decision::core([self.operations_on(value), vec![first]].concat());
        }
        if self.reader.iter().any(|&each| each != NEVER) {
            return Decision::Undecided;
        }
        let later = self
            .with_offsets(APPEND)
            .filter(|&(_, offset)| Some(offset as u32) > entry_offset(operations, first as usize));
        Decision::core(later.map(|(each, _)| each).take_while(|&each| each < second).chain([first]).collect())
    }
}

/// Returns the offset at which an operation proves that there is an entry, if any.
fn entry_offset(operations: &Operations, each: usize) -> Option<u32> {
    let (first, result) = (operations.first[each], operations.result[each]);
    match operations.kind[each] {
        _ if operations.is_pending(each) => None,
        APPEND => Some(result),
        _ => (result != NULL).then_some(first),
    }
}
