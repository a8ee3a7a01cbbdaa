//! Property: a monitor's order is a linearization, and its core has none.

use super::Case;
use crate::definition::{core_error, is_linearization};
use crate::histories::{describe, generate, Shape};
use crate::monitors::{history::Verdict, Algorithm, Decision, Operations, UNKNOWN};
use crate::object::Object;
use crate::rng::Rng;

pub struct Decisions<O> {
    pub object: O,
    pub algorithm: Algorithm,
    pub operations: Operations,
    pub is_linearizable: bool,
}

impl<O: Object> Decisions<O> {
    pub fn generate(object: O, algorithm: Algorithm, shape: Shape, rng: &mut Rng) -> Self {
        let (operations, is_linearizable) = generate(&object, rng, shape);
        Self { object, algorithm, operations, is_linearizable }
    }
}

impl<O: Object> Case for Decisions<O> {
    fn verdicts(&self) -> Vec<Verdict> {
        let (decide, is_valid_order) = self.algorithm;
        vec![match decide(&self.operations) {
            Decision::Order(order) if is_valid_order(&self.operations, &order) => Verdict::Order(order),
            Decision::Order(_) => Verdict::InvalidOrder,
            Decision::Core(core) => Verdict::Refuted { event: UNKNOWN, core },
            Decision::Undecided => Verdict::Undecided,
        }]
    }

    fn find_error(&self, verdicts: &[Verdict]) -> Option<&'static str> {
        let Self { object, operations, .. } = self;
        match &verdicts[0] {
            Verdict::Order(order) => (!is_linearization(object, operations, order)).then_some("the order is invalid"),
            Verdict::Refuted { .. } if self.is_linearizable => Some("a linearizable history is refuted"),
            Verdict::Refuted { core, .. } => core_error(object, operations, core),
            Verdict::Undecided => None,
            Verdict::InvalidOrder => Some("the order failed the replay"),
        }
    }

    fn describe(&self) -> String {
        describe(&self.operations)
    }
}
