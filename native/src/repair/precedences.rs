//! The solver's trail: the precedences that were decided or implied, with their reasons, and conflict analysis.

use std::collections::BTreeSet;

use super::clause::Clause;
use super::order::CandidateOrder;
use super::NONE;

/// Identifies a precedence by its decision level (from 1, or 0 if it needs no decision) and its index in that level.
pub type PrecedenceId = (u32, u32);

const BY_TIME: PrecedenceId = (NONE, NONE);

struct Precedence {
    first: u32,
    second: u32,
    reasons: Vec<PrecedenceId>,
    /// The costly constraints that were ignored in deriving it, and its proof.
    unless: Clause,
}

pub struct Precedences {
    levels: Vec<Vec<Precedence>>,
    /// For each operation, those that a precedence puts after it, and those that one puts before it.
    successors: Vec<Vec<(u32, PrecedenceId)>>,
    predecessors: Vec<Vec<u32>>,
    /// For each operation: the last traversal that reached it, its predecessor, and the precedence used.
    reached: Vec<(u64, u32, PrecedenceId)>,
    traversals: u64,
    /// The number of operations that were visited or replayed.
    pub work: u64,
}

impl Precedences {
    pub fn new(count: usize) -> Self {
        let (successors, predecessors) = (vec![vec![]; count], vec![vec![]; count]);
        Self {
            levels: vec![vec![]],
            successors,
            predecessors,
            reached: vec![(0, 0, BY_TIME); count],
            traversals: 0,
            work: 0,
        }
    }

    /// Adds a precedence as a decision, which opens a new level.
    pub fn decide(&mut self, first: u32, second: u32) {
        self.levels.push(vec![]);
        self.add(self.levels.len() - 1, Precedence { first, second, reasons: vec![], unless: Clause::default() });
    }

    /// Adds a precedence that is implied by `reasons`.
    pub fn imply(&mut self, first: u32, second: u32, reasons: Vec<PrecedenceId>, mut unless: Clause) {
        let level = reasons.iter().map(|id| id.0).max().unwrap_or(0);
        for &id in reasons.iter().filter(|_| level == 0) {
            unless.extend(&self.precedence_at(id).unless);
        }
        self.add(level as usize, Precedence { first, second, reasons, unless: unless.normalize() });
    }

    fn add(&mut self, level: usize, precedence: Precedence) {
        let id = (level as u32, self.levels[level].len() as u32);
        self.successors[precedence.first as usize].push((precedence.second, id));
        self.predecessors[precedence.second as usize].push(precedence.first);
        self.levels[level].push(precedence);
    }

    fn precedence_at(&self, (level, number): PrecedenceId) -> &Precedence {
        &self.levels[level as usize][number as usize]
    }

    /// Removes this decision level and all later ones. Level 0 removes everything.
    pub fn retract(&mut self, level: u32) {
        for Precedence { first, second, .. } in self.levels.drain(level as usize..).flatten() {
            self.successors[first as usize].retain(|&(other, _)| other != second);
            self.predecessors[second as usize].retain(|&other| other != first);
            if level == 0 {
                (self.successors[first as usize], self.predecessors[second as usize]) = (vec![], vec![]);
            }
        }
        self.levels.resize_with(self.levels.len().max(1), Vec::new);
    }

    /// Returns whether precedences and real time force `from` before `to`. If so, adds the precedences to `reasons`.
    pub fn must_precede(
        &mut self,
        from: u32,
        to: u32,
        candidate: &CandidateOrder,
        reasons: &mut Vec<PrecedenceId>,
    ) -> bool {
        self.traversals += 1;
        let (traversal, mut soonest) = (self.traversals, from);
        self.reached[from as usize].0 = traversal;
        let until = candidate.order.len().min(candidate.position(to) as usize);
        for &each in &candidate.order[candidate.position(from) as usize..until] {
            self.work += 1;
            if candidate.ended(soonest) < candidate.began(each) {
                self.reached[each as usize] = (traversal, soonest, BY_TIME);
            } else if self.reached[each as usize].0 != traversal {
                continue;
            }
            if candidate.ended(each) < candidate.ended(soonest) {
                soonest = each;
            }
            if candidate.ended(each) < candidate.began(to) {
                self.reached[to as usize] = (traversal, each, BY_TIME);
            }
            for &(other, id) in &self.successors[each as usize] {
                if self.reached[other as usize].0 != traversal {
                    self.reached[other as usize] = (traversal, each, id);
                }
            }
            if self.reached[to as usize].0 == traversal {
                let mut at = to;
                while at != from {
                    let (_, before, id) = self.reached[at as usize];
                    reasons.extend((id != BY_TIME).then_some(id));
                    at = before;
                }
                return true;
            }
        }
        false
    }

    /// Moves `first` and all its required predecessors in front of `second`, and returns how many operations moved.
    pub fn bring_forward(&mut self, first: u32, second: u32, candidate: &mut CandidateOrder) -> usize {
        self.traversals += 1;
        self.reached[first as usize].0 = self.traversals;
        let (low, high) = (candidate.position(second) as usize, candidate.position(first) as usize);
        let (mut moved, mut latest) = (vec![], 0);
        for at in (low..=high).rev() {
            let each = candidate.order[at];
            if self.reached[each as usize].0 == self.traversals || candidate.ended(each) < latest {
                latest = latest.max(candidate.began(each));
                self.predecessors[each as usize]
                    .iter()
                    .for_each(|&other| self.reached[other as usize].0 = self.traversals);
                moved.push(each);
            } else {
                candidate.order[at + moved.len()] = each;
            }
        }
        moved.reverse();
        candidate.order[low..low + moved.len()].copy_from_slice(&moved);
        (low..=high).for_each(|at| candidate.positions[candidate.order[at] as usize] = at as u32);
        moved.len()
    }

    /// Analyzes a conflict between `reasons`: undoes its latest decision and returns the learned clause, which may be
    /// empty.
    pub fn learn(&mut self, reasons: Vec<PrecedenceId>, mut learned: Clause) -> Clause {
        let (mut remaining, mut constraints, mut last) = (BTreeSet::from_iter(reasons), vec![], None);
        while let Some(id) = remaining.pop_last() {
            let precedence = self.precedence_at(id);
            if id.0 == 0 {
                learned.extend(&precedence.unless);
            } else if last.is_none() && remaining.last().is_some_and(|other| other.0 == id.0) {
                learned.extend(&precedence.unless);
                remaining.extend(&precedence.reasons);
            } else {
                last = last.or(Some(id.0));
                learned.proof.extend([precedence.first, precedence.second]);
                constraints.push((0, precedence.second, precedence.first));
            }
        }
        self.retract(last.unwrap_or(0));
        let mut learned = learned.normalize();
        learned.constraints.splice(..0, constraints);
        learned
    }
}
