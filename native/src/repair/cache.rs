//! Order repair for an LRU cache.

use rustc_hash::FxHashMap;

use super::cells::{Cells, FINDS, LEAVES};
use super::clause::Clause;
use super::index::OperationIndex;
use super::order::CandidateOrder;
use super::{Fact, Object, Poll, NONE};

/// Index key that matches every cell.
const ALL: i64 = -1;

pub struct Cache<'a> {
    cells: Cells<'a>,
    facts: &'a [&'a [Fact]],
    is_use: Vec<bool>,
    users: OperationIndex,
    capacity: usize,
    uses: Vec<u32>,
    /// For each cell, the positions of its uses in `uses`.
    last: FxHashMap<i64, Vec<usize>>,
}

impl<'a> Cache<'a> {
    pub fn new<E>(
        cells: Cells<'a>,
        facts: &'a [&'a [Fact]],
        spans: &[(u32, u32)],
        start: i64,
        capacity: usize,
        poll: Poll<E>,
    ) -> Result<Self, E> {
        let is_use: Vec<bool> = facts
            .iter()
            .map(|operation_facts| (operation_facts[0][0], operation_facts[0][2]) != (FINDS, start))
            .collect();
        let users = (0..).zip(facts).filter(|&(each, _)| is_use[each as usize]);
        let users = OperationIndex::new(
            users.flat_map(|(each, operation_facts)| [(ALL, each), (operation_facts[0][1], each)]).collect(),
            spans,
            poll,
        )?;
        Ok(Cache { cells, facts, is_use, users, capacity, uses: vec![], last: FxHashMap::default() })
    }

    fn cell(&self, each: u32) -> i64 {
        self.facts[each as usize][0][1]
    }

    /// Returns whether the hit or miss agrees with the number of other cells used since this cell's last use.
    fn fits(&self, each: u32, last: usize, candidate: &CandidateOrder, clause: &mut Clause) -> bool {
        let (user, is_use, mut others) = (self.uses[last], self.is_use[each as usize], FxHashMap::default());
        for &other in &self.uses[last + 1..] {
            if others.len() == self.capacity {
                break;
            }
            others.entry(self.cell(other)).or_insert(other);
        }
        if is_use == (others.len() < self.capacity) {
            return true;
        }
        let times = (candidate.began(user), candidate.ended(each));
        clause.add_not_before(candidate, user, each);
        if is_use {
            for &other in others.values() {
                clause.add_not_before(candidate, other, each);
                clause.add_before(candidate, other, user);
            }
        } else {
            clause.proof.push(NONE);
        }
        for other in self.users.open_during(if is_use { self.cell(each) } else { ALL }, times, candidate, clause) {
            if is_use || !(others.contains_key(&self.cell(other)) || self.cell(other) == self.cell(each)) {
                clause.add_between(candidate, user, other, each);
            }
        }
        false
    }
}

impl Object for Cache<'_> {
    fn apply(&mut self, each: u32, candidate: &CandidateOrder, clause: &mut Clause) -> bool {
        let ([kind, cell, _], is_use) = (self.facts[each as usize][0], self.is_use[each as usize]);
        let last = self.last.get(&cell).and_then(|uses| uses.last()).filter(|_| kind != LEAVES);
        if is_use && !self.cells.apply(each, candidate, clause) {
            return false;
        }
        if last.is_some_and(|&last| !self.fits(each, last, candidate, clause)) {
            return false;
        }
        if is_use {
            self.last.entry(cell).or_default().push(self.uses.len());
            self.uses.push(each);
        }
        true
    }

    fn undo(&mut self, each: u32) {
        self.cells.undo(each);
        if self.is_use[each as usize] {
            self.uses.pop();
            self.last.get_mut(&self.cell(each)).and_then(Vec::pop);
        }
    }
}
