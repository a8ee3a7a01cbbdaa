//! Beam search for linearizations of histories with more concurrent clients than the search or order repair can handle.
//!
//! A *candidate* is a possible state of the object after some operations. The search carries the candidates with the
//! lowest *score* through the history. If none survives, it backtracks to a checkpoint and retries with a wider beam
//! and perturbed scores. It can find a linearization, but cannot prove that there is none.
//!
//! The score weights were tuned on generated histories. Poor weights can leave a history undecided, but cannot make a
//! verdict wrong: the caller (`checkers/linearizability/beam/`) confirms every order. There is no Python version.
//!
//! Precondition: the object consists of sums (`sums`) or is an LRU cache (`evictions`).
//!
//! Cost: proportional to the number of operations times the beam width while no backtracking is needed, and bounded by
//! a step limit.

mod backtracking;
pub mod evictions;
pub mod sums;

pub use backtracking::BeamResult;
