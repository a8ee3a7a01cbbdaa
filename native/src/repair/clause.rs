//! Clauses of ordering constraints, and the costs that determine which constraint is tried first.

use super::order::CandidateOrder;
use super::NONE;

/// A constraint "a before b", as (cost, a, b).
pub type Constraint = (u64, u32, u32);

/// A disjunction of constraints. The current order violates all; every linearization satisfies at least one.
#[derive(Clone, Default)]
pub struct Clause {
    pub constraints: Vec<Constraint>,
    /// The operations that justify the clause. If it contains NONE, the clause is heuristic and cannot refute.
    pub proof: Vec<u32>,
    /// The amount added to the cost of the next constraints.
    pub extra_cost: u64,
}

/// Cost of a move that consumes a pending operation or reaches far back in the order.
pub const HIGH_COST: u64 = 512;
/// Cost of making a pending operation have no effect.
const CANCEL_COST: u64 = 300;
/// Maximum number of operations in a proof. A larger proof is discarded.
const PROOF_MAX: usize = 256;

impl Clause {
    pub fn extend(&mut self, other: &Clause) {
        self.constraints.extend(&other.constraints);
        self.proof.extend(&other.proof);
    }

    /// Removes duplicates from the constraints and the proof, and sorts the constraints by cost.
    pub fn normalize(mut self) -> Self {
        self.constraints.sort_unstable_by_key(|&(cost, first, second)| (first, second, cost));
        self.constraints.dedup_by_key(|&mut (_, first, second)| (first, second));
        self.constraints.sort_unstable();
        self.proof.sort_unstable();
        self.proof.dedup();
        if self.proof.len() > PROOF_MAX || self.proof.last() == Some(&NONE) {
            self.proof = vec![NONE];
        }
        self
    }

    /// Adds "`first` before `second`", if real time allows it.
    pub fn add_before(&mut self, candidate: &CandidateOrder, first: u32, second: u32) {
        self.proof.extend([first, second]);
        if candidate.ended(second) >= candidate.began(first) {
            self.constraints.push((self.extra_cost + cost(candidate, first, second), first, second));
        }
    }

    /// Adds a constraint that makes `each` take effect before `before`.
    pub fn add_effective_before(&mut self, candidate: &CandidateOrder, each: u32, before: u32) {
        let is_canceled = candidate.position(each) < candidate.position(before);
        self.add_before(candidate, each, if is_canceled { each + candidate.count } else { before });
    }

    /// Adds a constraint that moves `each` between two operations. `after` is NONE for the start of the order.
    pub fn add_between(&mut self, candidate: &CandidateOrder, after: u32, each: u32, before: u32) {
        if after != NONE && candidate.position(each) < candidate.position(after) {
            self.add_before(candidate, after, each);
        } else if each != after && each != before {
            self.add_effective_before(candidate, each, before);
        }
    }

    /// Adds constraints that keep `each` from taking effect before `successors`.
    pub fn add_not_before(&mut self, candidate: &CandidateOrder, each: u32, successors: u32) {
        self.add_before(candidate, successors, each);
        self.add_no_effect(candidate, each);
    }

    /// Adds the constraint that `each` has no effect, if it is optional.
    pub fn add_no_effect(&mut self, candidate: &CandidateOrder, each: u32) {
        if candidate.optional[each as usize] {
            self.add_before(candidate, each + candidate.count, each);
        }
    }
}

fn cost(candidate: &CandidateOrder, first: u32, second: u32) -> u64 {
    let (is_new, is_pending) = (candidate.position(first) == NONE, candidate.ended(first) == NONE);
    let back = candidate.order.len() as u64 - u64::from(candidate.position(second));
    let far = if candidate.ended(second) == NONE || (is_pending && !is_new) {
        back * HIGH_COST / candidate.concurrency
    } else {
        back.min(u64::from(candidate.position(first) - candidate.position(second)))
    };
    let early = u64::from(candidate.began(first).saturating_sub(candidate.now())) / candidate.concurrency * HIGH_COST;
    let entry = match (is_new, is_pending) {
        (false, _) => 0,
        (true, false) => (u64::from(candidate.ended(first) - candidate.now()) / 8).min(HIGH_COST / 2),
        (true, true) if first >= candidate.count => CANCEL_COST,
        (true, true) => HIGH_COST,
    };
    far + early + entry
}
