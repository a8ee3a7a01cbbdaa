//! The search for a linearization.
//!
//! The reference implementation, `checkers/linearizability/search/algorithm.py`, explains why each rule is sound. This version
//! visits the same configurations in the same order, with states and signatures encoded as small integers.

mod agenda;
mod bits;
mod cells;
mod memo;
mod multisets;
mod parallel;
mod replay;
mod search;
mod sums;
mod visited;
mod window;

pub use cells::{Cells, OpKind, OpSignature, Table, ANY};
pub use memo::Memo;
pub use parallel::{in_parallel, search_all};
pub use search::search;
pub use sums::{Shifts, Sums};

/// The completion position of a pending operation.
pub const NEVER: i64 = i64::MAX;

/// A subhistory: the operations on one object, in invocation order.
pub struct Subhistory {
    /// The code of each operation's signature. Operations with the same signature are interchangeable.
    pub signature: Vec<u32>,
    /// The position of each invocation in real-time order. Invocations and completions never share one.
    pub began: Vec<i64>,
    /// The position of each completion, or `NEVER` if pending.
    pub ended: Vec<i64>,
    /// The maximum number of configurations to visit.
    pub steps_max: u64,
}

/// A sequential model over encoded states and signatures.
pub trait Model {
    /// The error that a step can fail with.
    type Error;

    /// Appends to `successors` each distinct state that an operation with this signature can lead to from `state`.
    fn step(&mut self, state: u32, signature: u32, successors: &mut Vec<u32>) -> Result<(), Self::Error>;
}

/// The result of searching one subhistory.
#[derive(Debug, PartialEq, Eq)]
pub struct SearchResult {
    /// A linearization as operation indices, or None if none was found.
    pub order: Option<Vec<u32>>,
    /// The number of configurations visited.
    pub steps: u64,
    /// The operation whose completion no configuration could pass, or None if there is an order.
    pub stuck: Option<u32>,
    /// Without an order: whether the search was exhaustive. With one: whether it passed the replay.
    pub decided: bool,
    /// The states of the configurations that were stuck. Empty if there is an order.
    pub stuck_states: Vec<u32>,
}
