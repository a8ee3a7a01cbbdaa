//! Linearizability monitor for a register with read, write, swap and compare-and-set.
//!
//! Matches reads with writes and orders them (`unique_writes`, or `duplicate_writes` if values repeat), then inserts
//! the failed compare-and-set operations (`failed_cas`). Leaves the history undecided if the matching is too ambiguous,
//! or if a failed `cas` fits only into a different order.
//!
//! Cost: O(operations) if written values are unique.

use super::register_ops::has_invalid_result;
use super::unique_writes::UniqueWrites;
use super::{duplicate_writes, failed_cas, Decision, Operations};

pub fn decide(operations: &Operations) -> Decision {
    if let Some(invalid) = (0..operations.len()).find(|&each| has_invalid_result(operations, each)) {
        return Decision::Core(vec![invalid as u32]);
    }
    let Some(mut values) = UniqueWrites::of(operations) else { return duplicate_writes::decide(operations) };
    match values.order() {
        Ok(order) => failed_cas::insert_failed_cas(operations, order).map_or(Decision::Undecided, Decision::Order),
        Err(core) => Decision::core(values.with_failed_cas(core)),
    }
}
