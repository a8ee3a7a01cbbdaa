//! Property: a monitor's order is a linearization, and its core has none.

use super::Case;
use crate::definition::{fault_of_core, is_explained};
use crate::dice::Dice;
use crate::histories::{drawn, shown, Shape};
use crate::monitors::{history::Verdict, Algorithm, Decision, Operations, UNTOLD};
use crate::object::Object;

pub struct Decisions<O> {
    pub object: O,
    pub algorithm: Algorithm,
    pub operations: Operations,
    pub is_honest: bool,
}

impl<O: Object> Decisions<O> {
    pub fn drawn(object: O, algorithm: Algorithm, shape: Shape, dice: &mut Dice) -> Self {
        let (operations, is_honest) = drawn(&object, dice, shape);
        Self { object, algorithm, operations, is_honest }
    }
}

impl<O: Object> Case for Decisions<O> {
    fn verdicts(&self) -> Vec<Verdict> {
        let (decide, explains) = self.algorithm;
        vec![match decide(&self.operations) {
            Decision::Order(order) if explains(&self.operations, &order) => Verdict::Order(order),
            Decision::Order(_) => Verdict::Wrong,
            Decision::Core(core) => Verdict::Refuted { event: UNTOLD, core },
            Decision::Open => Verdict::Open,
        }]
    }

    fn fault(&self, verdicts: &[Verdict]) -> Option<&'static str> {
        let Self { object, operations, .. } = self;
        match &verdicts[0] {
            Verdict::Order(order) => (!is_explained(object, operations, order)).then_some("the order is invalid"),
            Verdict::Refuted { .. } if self.is_honest => Some("a linearizable history is refuted"),
            Verdict::Refuted { core, .. } => fault_of_core(object, operations, core),
            Verdict::Open => None,
            Verdict::Wrong => Some("the order failed the replay"),
        }
    }

    fn shown(&self) -> String {
        shown(&self.operations)
    }
}
