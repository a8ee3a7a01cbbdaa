//! Property: a monitor's replay validation accepts exactly the valid linearizations.

use super::Case;
use crate::definition::is_linearization;
use crate::histories::{describe, generate, SMALL};
use crate::monitors::{history::Verdict, Algorithm, Decision, Operations};
use crate::object::Object;
use crate::rng::Rng;

pub struct Replay<O> {
    object: O,
    algorithm: Algorithm,
    operations: Operations,
    order: Vec<u32>,
}

impl<O: Object> Replay<O> {
    /// Generates an almost valid order, by removing, inserting or moving one operation.
    pub fn generate(object: O, algorithm: Algorithm, rng: &mut Rng) -> Self {
        let (operations, mut order) = loop {
            let (operations, _) = generate(&object, rng, SMALL);
            let all = (0..operations.len() as u32).collect();
            match algorithm.0(&operations) {
                Decision::Order(order) => break (operations, order),
                Decision::Core(_) => break (operations, all),
                Decision::Undecided => {}
            }
        };
        let one = rng.below(operations.len() as u32);
        if rng.chance(80) {
            order.retain(|&each| each != one);
        }
        if rng.chance(80) {
            order.insert(rng.below(order.len() as u32 + 1) as usize, one);
        }
        Self { object, algorithm, operations, order }
    }
}

impl<O: Object> Case for Replay<O> {
    fn verdicts(&self) -> Vec<Verdict> {
        let is_accepted = self.algorithm.1(&self.operations, &self.order);
        vec![if is_accepted { Verdict::Order(self.order.clone()) } else { Verdict::InvalidOrder }]
    }

    fn find_error(&self, verdicts: &[Verdict]) -> Option<&'static str> {
        match (verdicts[0] != Verdict::InvalidOrder, is_linearization(&self.object, &self.operations, &self.order)) {
            (true, false) => Some("an invalid order is accepted"),
            (false, true) => Some("a valid order is rejected"),
            _ => None,
        }
    }

    fn describe(&self) -> String {
        format!("{:?} of\n{}", self.order, describe(&self.operations))
    }
}
