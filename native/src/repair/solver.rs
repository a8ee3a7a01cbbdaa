//! The main loop of order repair: replay the order, fix the first failure, and learn a clause from each conflict.

use rustc_hash::FxHashMap;

use super::clause::{Clause, Constraint, HIGH_COST};
use super::order::CandidateOrder;
use super::precedences::{PrecedenceId, Precedences};
use super::{Object, Poll, RepairResult, NONE};

/// After this many operations, all precedences and learned clauses are discarded. The order is unchanged.
const FORGET_INTERVAL: usize = 1 << 12;
/// Number of operations replayed or visited that count as one step.
pub const WORK_PER_STEP: u64 = 1 << 8;
/// One position may use the step limit divided by this. Each completion passed adds this many steps to the allowance.
pub const STALL_DIVISOR: u64 = 16;
/// Up to this many conflicts at one completion, high-cost constraints are a last resort.
const CHEAP_CONFLICTS_MAX: u64 = 100;
/// Up to this many conflicts, constraints that cost `FAR_COST` more than the cheapest are also a last resort.
const NEAR_CONFLICTS_MAX: u64 = 1_000;
const FAR_COST: u64 = 8 * HIGH_COST;
/// Number of conflicts between restarts, which undo all decisions.
const RESTART_CONFLICTS: u64 = 40;
/// Cost added to a constraint for each time that it was chosen.
const REUSE_PENALTY: u64 = 8;

pub struct Solver<O> {
    object: O,
    candidate: CandidateOrder,
    precedences: Precedences,
    applied: usize,
    learned_clauses: Vec<Clause>,
    /// For each operation, the learned clauses that may become violated when it moves forward.
    watched: FxHashMap<u32, Vec<usize>>,
    unchecked: Vec<usize>,
    /// The number of conflicts since the last completion was passed.
    conflicts: u64,
    chosen: FxHashMap<(u32, u32), u64>,
}

impl<O: Object> Solver<O> {
    pub fn new(object: O, candidate: CandidateOrder) -> Self {
        let precedences = Precedences::new(candidate.positions.len());
        let (learned_clauses, watched, unchecked, chosen) = Default::default();
        Solver { object, candidate, precedences, applied: 0, learned_clauses, watched, unchecked, conflicts: 0, chosen }
    }

    pub fn run<E>(mut self, steps_max: u64, poll: Poll<E>) -> Result<RepairResult, E> {
        let (mut last_reset, mut polled, mut stuck) = (0, 0, None);
        let mut limit = steps_max / STALL_DIVISOR;
        loop {
            if self.steps() >= polled + 256 {
                polled = self.steps();
                poll()?;
            }
            if let Some(clause) = self.violated_clause().or_else(|| self.apply()) {
                let fixed = if self.steps() < limit { self.fix(clause) } else { Err(vec![]) };
                if let Err(proof) = fixed {
                    return Ok(self.build_result(stuck, proof));
                }
            } else if let Some(&next) = self.candidate.by_completion.get(self.candidate.passed) {
                if self.applied >= last_reset + FORGET_INTERVAL {
                    last_reset = self.applied;
                    self.precedences.retract(0);
                    (self.learned_clauses, self.watched, self.chosen) = Default::default();
                }
                limit = steps_max.min(limit + STALL_DIVISOR).min(self.steps() + steps_max / STALL_DIVISOR);
                (stuck, self.conflicts) = (Some(next), 0);
                self.candidate.advance();
            } else {
                return Ok(self.build_result(None, vec![]));
            }
        }
    }

    fn steps(&self) -> u64 {
        self.precedences.work / WORK_PER_STEP
    }

    fn build_result(self, stuck: Option<u32>, proof: Vec<u32>) -> RepairResult {
        let applied =
            self.candidate.order[..self.applied].iter().copied().filter(|&each| self.candidate.takes_effect(each));
        let proof = proof.into_iter().filter(|&each| each != NONE);
        let proof = proof.map(|each| self.object.original_of(each % self.candidate.count)).collect();
        RepairResult { order: self.object.witness(applied.collect()), steps: self.steps(), stuck, proof }
    }

    /// Replays the rest of the order, and returns the clause of the first impossible operation, if any.
    fn apply(&mut self) -> Option<Clause> {
        let mut clause = Clause::default();
        while let Some(&each) = self.candidate.order.get(self.applied) {
            self.precedences.work += 1;
            if self.candidate.takes_effect(each) && !self.object.apply(each, &self.candidate, &mut clause) {
                clause.proof.push(each);
                clause.add_no_effect(&self.candidate, each);
                for constraint in &mut clause.constraints {
                    constraint.0 += REUSE_PENALTY * self.chosen.get(&(constraint.1, constraint.2)).unwrap_or(&0);
                }
                clause.constraints.sort_unstable();
                clause.constraints.dedup();
                return Some(clause);
            }
            self.applied += 1;
        }
        None
    }

    fn violated_clause(&mut self) -> Option<Clause> {
        while let Some(&number) = self.unchecked.last() {
            let learned = &self.learned_clauses[number];
            self.precedences.work += 1 + learned.constraints.len() as u64 / 8;
            let satisfied = learned
                .constraints
                .iter()
                .find(|constraint| self.candidate.position(constraint.1) < self.candidate.position(constraint.2));
            let Some(&(_, _, second)) = satisfied else { return Some(learned.clone()) };
            self.watched.entry(second).or_default().push(number);
            self.unchecked.pop();
        }
        None
    }

    /// Applies the cheapest feasible constraint, or learns a clause. Fails with a proof if the conflict needs no
    /// decision.
    fn fix(&mut self, mut clause: Clause) -> Result<(), Vec<u32>> {
        self.precedences.work += WORK_PER_STEP / 8 + clause.constraints.len() as u64;
        let tried = self.count_affordable(&clause.constraints);
        let mut reasons = vec![];
        let mut is_feasible = |constraint: &Constraint| {
            !self.precedences.must_precede(constraint.2, constraint.1, &self.candidate, &mut reasons)
        };
        let mut remaining = clause.constraints.drain(..tried);
        let found = remaining.find(|constraint| is_feasible(constraint));
        let is_choice = remaining.any(|constraint| constraint.0 >= HIGH_COST || is_feasible(&constraint));
        drop(remaining);
        let Some((_, first, second)) = found else { return self.learn(reasons, clause) };
        if is_choice {
            self.precedences.decide(first, second);
            *self.chosen.entry((first, second)).or_default() += 1;
        } else {
            self.precedences.imply(first, second, reasons, clause);
        }
        let position = self.candidate.position(second) as usize;
        while self.applied > position {
            self.applied -= 1;
            let each = self.candidate.order[self.applied];
            if self.candidate.takes_effect(each) {
                self.object.undo(each);
            }
        }
        self.candidate.admit(first);
        let moved = self.precedences.bring_forward(first, second, &mut self.candidate);
        for each in &self.candidate.order[position..position + moved] {
            self.unchecked.extend(self.watched.remove(each).unwrap_or_default());
        }
        Ok(())
    }

    /// Returns how many of these constraints to try. The rest are deferred until all of those fail.
    fn count_affordable(&self, constraints: &[Constraint]) -> usize {
        let Some(&(lowest_cost, ..)) = constraints.first().filter(|_| self.conflicts < NEAR_CONFLICTS_MAX) else {
            return constraints.len();
        };
        let bound = if lowest_cost < HIGH_COST && self.conflicts < CHEAP_CONFLICTS_MAX {
            HIGH_COST
        } else {
            lowest_cost + FAR_COST
        };
        constraints.partition_point(|constraint| constraint.0 < bound)
    }

    fn learn(&mut self, reasons: Vec<PrecedenceId>, deferred: Clause) -> Result<(), Vec<u32>> {
        let learned = self.precedences.learn(reasons, deferred);
        if learned.constraints.is_empty() {
            return Err(learned.proof);
        }
        self.conflicts += 1;
        let is_satisfied = learned
            .constraints
            .iter()
            .any(|constraint| self.candidate.position(constraint.1) < self.candidate.position(constraint.2));
        if is_satisfied || [CHEAP_CONFLICTS_MAX, NEAR_CONFLICTS_MAX].contains(&self.conflicts) {
            self.precedences.retract(0);
        } else if self.conflicts.is_multiple_of(RESTART_CONFLICTS) {
            self.precedences.retract(1);
        }
        self.unchecked.push(self.learned_clauses.len());
        self.learned_clauses.push(learned);
        Ok(())
    }
}
