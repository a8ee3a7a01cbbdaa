//! Beam search for counters and bank balances.
//!
//! The search chooses only updates, one at a time. An operation that changes nothing is linearized as soon as the sums
//! match its result. A candidate scores better if its updates satisfied more reads, were due sooner, and include fewer
//! pending operations.

mod beam;
mod candidate;
mod ledger;

pub use beam::search;
pub use ledger::Postings;
