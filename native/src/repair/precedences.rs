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
    behind: Vec<Vec<(u32, PrecedenceId)>>,
    ahead: Vec<Vec<u32>>,
    /// For each operation: the last traversal that reached it, its predecessor, and the precedence used.
    reached: Vec<(u64, u32, PrecedenceId)>,
    walks: u64,
    /// The number of operations that were visited or replayed.
    pub work: u64,
}

impl Precedences {
    pub fn new(count: usize) -> Self {
        let (behind, ahead) = (vec![vec![]; count], vec![vec![]; count]);
        Self { levels: vec![vec![]], behind, ahead, reached: vec![(0, 0, BY_TIME); count], walks: 0, work: 0 }
    }

    /// Adds a precedence as a decision, which opens a new level.
    pub fn choose(&mut self, first: u32, second: u32) {
        self.levels.push(vec![]);
        self.add(self.levels.len() - 1, Precedence { first, second, reasons: vec![], unless: Clause::default() });
    }

    /// Adds a precedence that is implied by `reasons`.
    pub fn conclude(&mut self, first: u32, second: u32, reasons: Vec<PrecedenceId>, mut unless: Clause) {
        let level = reasons.iter().map(|name| name.0).max().unwrap_or(0);
        for &name in reasons.iter().filter(|_| level == 0) {
            unless.extend(&self.named(name).unless);
        }
        self.add(level as usize, Precedence { first, second, reasons, unless: unless.normalize() });
    }

    fn add(&mut self, level: usize, precedence: Precedence) {
        let name = (level as u32, self.levels[level].len() as u32);
        self.behind[precedence.first as usize].push((precedence.second, name));
        self.ahead[precedence.second as usize].push(precedence.first);
        self.levels[level].push(precedence);
    }

    fn named(&self, (level, number): PrecedenceId) -> &Precedence {
        &self.levels[level as usize][number as usize]
    }

    /// Removes this decision level and all later ones. Level 0 removes everything.
    pub fn retract(&mut self, level: u32) {
        for Precedence { first, second, .. } in self.levels.drain(level as usize..).flatten() {
            self.behind[first as usize].retain(|&(other, _)| other != second);
            self.ahead[second as usize].retain(|&other| other != first);
            if level == 0 {
                (self.behind[first as usize], self.ahead[second as usize]) = (vec![], vec![]);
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
        self.walks += 1;
        let (walk, mut soonest) = (self.walks, from);
        self.reached[from as usize].0 = walk;
        let until = candidate.order.len().min(candidate.place(to) as usize);
        for &each in &candidate.order[candidate.place(from) as usize..until] {
            self.work += 1;
            if candidate.ended(soonest) < candidate.began(each) {
                self.reached[each as usize] = (walk, soonest, BY_TIME);
            } else if self.reached[each as usize].0 != walk {
                continue;
            }
            if candidate.ended(each) < candidate.ended(soonest) {
                soonest = each;
            }
            if candidate.ended(each) < candidate.began(to) {
                self.reached[to as usize] = (walk, each, BY_TIME);
            }
            for &(other, name) in &self.behind[each as usize] {
                if self.reached[other as usize].0 != walk {
                    self.reached[other as usize] = (walk, each, name);
                }
            }
            if self.reached[to as usize].0 == walk {
                let mut at = to;
                while at != from {
                    let (_, before, name) = self.reached[at as usize];
                    reasons.extend((name != BY_TIME).then_some(name));
                    at = before;
                }
                return true;
            }
        }
        false
    }

    /// Moves `first` and all its required predecessors in front of `second`, and returns how many operations moved.
    pub fn bring_forward(&mut self, first: u32, second: u32, candidate: &mut CandidateOrder) -> usize {
        self.walks += 1;
        self.reached[first as usize].0 = self.walks;
        let (low, high) = (candidate.place(second) as usize, candidate.place(first) as usize);
        let (mut moved, mut latest) = (vec![], 0);
        for at in (low..=high).rev() {
            let each = candidate.order[at];
            if self.reached[each as usize].0 == self.walks || candidate.ended(each) < latest {
                latest = latest.max(candidate.began(each));
                self.ahead[each as usize].iter().for_each(|&other| self.reached[other as usize].0 = self.walks);
                moved.push(each);
            } else {
                candidate.order[at + moved.len()] = each;
            }
        }
        moved.reverse();
        candidate.order[low..low + moved.len()].copy_from_slice(&moved);
        (low..=high).for_each(|at| candidate.places[candidate.order[at] as usize] = at as u32);
        moved.len()
    }

    /// Analyzes a conflict between `reasons`: undoes its latest decision and returns the learned clause, which may be
    /// empty.
    pub fn learn(&mut self, reasons: Vec<PrecedenceId>, mut learned: Clause) -> Clause {
        let (mut left, mut constraints, mut last) = (BTreeSet::from_iter(reasons), vec![], None);
        while let Some(name) = left.pop_last() {
            let precedence = self.named(name);
            if name.0 == 0 {
                learned.extend(&precedence.unless);
            } else if last.is_none() && left.last().is_some_and(|other| other.0 == name.0) {
                learned.extend(&precedence.unless);
                left.extend(&precedence.reasons);
            } else {
                last = last.or(Some(name.0));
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
