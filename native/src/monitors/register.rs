//! A register: who was seen by whom, in which order that can have been, and where refusals fit in.

use super::cell::is_absurd;
use super::written_once::Values;
use super::{refusals, rewrites, Decision, Operations};

pub fn decide(operations: &Operations) -> Decision {
    if let Some(absurd) = (0..operations.len()).find(|&each| is_absurd(operations, each)) {
        return Decision::Core(vec![absurd as u32]);
    }
    let Some(mut values) = Values::of(operations) else { return rewrites::decide(operations) };
    match values.order() {
        Ok(order) => refusals::placed(operations, order).map_or(Decision::Open, Decision::Order),
        Err(core) => Decision::core(values.with_refused(core)),
    }
}
