//! An order for counters and balances.

mod beam;
mod guess;
mod ledger;

pub use beam::sweep;
pub use ledger::Postings;
