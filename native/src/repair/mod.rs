//! Conflict-driven order repair.
//!
//! The Python version (`checkers/linearizability/repair/`) is the reference. It defines clauses and precedences, and
//! explains why the algorithm is sound. Both versions take the same steps.

mod cache;
mod cells;
mod clause;
mod deque;
mod index;
mod order;
mod precedences;
mod solver;

use crate::linearizability::Subhistory;
pub use cells::Joins;
use clause::Clause;
use order::CandidateOrder;
use solver::Solver;
pub use solver::{STALL_DIVISOR, WORK_PER_STEP};

/// Stands for "no operation", "no position", and the completion time of a pending operation.
const NONE: u32 = u32::MAX;

/// A callback that is invoked periodically. If it fails, the computation stops with its error.
pub type Poll<'a, E> = &'a mut dyn FnMut() -> Result<(), E>;

/// One read or write of an operation: its kind (specific to the object), a cell or a deque end, and a value.
pub type Fact = [i64; 3];

/// The facts of each signature.
pub struct Facts<'a> {
    pub all: &'a [Fact],
    /// The first fact of each signature, followed by the number of facts.
    pub starts: &'a [i64],
    /// Which signatures may have no effect although they complete.
    pub optional: &'a [bool],
}

/// The kind of object, with its parameters.
pub enum Kind {
    Cells { start: i64, capacity: usize, joins: Joins },
    Deque { capacity: usize, reach: usize },
}

/// The result of order repair.
pub struct RepairResult {
    /// A linearization, or the prefix that was built before the solver got stuck.
    pub order: Vec<u32>,
    pub steps: u64,
    /// The operation whose completion the solver could not get past.
    pub stuck: Option<u32>,
    /// Operations that prove that there is no linearization. Empty if there is no proof.
    pub proof: Vec<u32>,
}

/// An object on which an order is replayed.
trait Object {
    /// Applies the operation and returns true, or adds the constraints that could enable it to `clause` and returns
    /// false.
    fn apply(&mut self, each: u32, candidate: &CandidateOrder, clause: &mut Clause) -> bool;

    /// Undoes the last operation.
    fn undo(&mut self, each: u32);

    /// Returns the subhistory's operation for `each`, which may be synthetic.
    fn original_of(&self, each: u32) -> u32 {
        each
    }

    /// Returns the subhistory's operations for a replayed order.
    fn witness(&self, applied: Vec<u32>) -> Vec<u32> {
        applied
    }
}

/// Runs order repair on a subhistory.
pub fn repair<E>(subhistory: &Subhistory, facts: &Facts, kind: &Kind, poll: Poll<E>) -> Result<RepairResult, E> {
    let of = |&signature: &u32| {
        &facts.all[facts.starts[signature as usize] as usize..facts.starts[signature as usize + 1] as usize]
    };
    let optional: Vec<bool> =
        subhistory.signature.iter().map(|&signature| facts.optional[signature as usize]).collect();
    let facts: Vec<&[Fact]> = subhistory.signature.iter().map(of).collect();
    let position = |&at: &i64| u32::try_from(at).unwrap_or(NONE);
    let mut spans: Vec<_> = subhistory.began.iter().map(position).zip(subhistory.ended.iter().map(position)).collect();
    match kind {
        Kind::Cells { start, capacity, joins } => {
            let cells = cells::Cells::new(&facts, &spans, *start, joins, poll)?;
            if *capacity == 0 {
                return solve(cells, &spans, optional, subhistory.steps_max, poll);
            }
            let cache = cache::Cache::new(cells, &facts, &spans, *start, *capacity, poll)?;
            solve(cache, &spans, optional, subhistory.steps_max, poll)
        }
        Kind::Deque { capacity, reach } => {
            let deque = deque::Deque::new(&facts, &mut spans, *capacity, *reach, poll)?;
            solve(deque, &spans, optional, subhistory.steps_max, poll)
        }
    }
}

fn solve<E>(
    object: impl Object,
    spans: &[(u32, u32)],
    optional: Vec<bool>,
    steps_max: u64,
    poll: Poll<E>,
) -> Result<RepairResult, E> {
    poll()?;
    let candidate = CandidateOrder::new(spans, optional);
    poll()?;
    Solver::new(object, candidate).run(steps_max, poll)
}
