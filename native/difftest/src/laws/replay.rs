//! Property: a monitor's replay validation accepts exactly the valid linearizations.

use super::Case;
use crate::definition::is_explained;
use crate::dice::Dice;
use crate::histories::{drawn, shown, SMALL};
use crate::monitors::{history::Verdict, Algorithm, Decision, Operations};
use crate::object::Object;

pub struct Replay<O> {
    object: O,
    algorithm: Algorithm,
    operations: Operations,
    order: Vec<u32>,
}

impl<O: Object> Replay<O> {
    /// Generates an almost valid order, by removing, inserting or moving one operation.
    pub fn drawn(object: O, algorithm: Algorithm, dice: &mut Dice) -> Self {
        let (operations, mut order) = loop {
            let (operations, _) = drawn(&object, dice, SMALL);
            let all = (0..operations.len() as u32).collect();
            match algorithm.0(&operations) {
                Decision::Order(order) => break (operations, order),
                Decision::Core(_) => break (operations, all),
                Decision::Open => {}
            }
        };
        let one = dice.below(operations.len() as u32);
        if dice.chance(80) {
            order.retain(|&each| each != one);
        }
        if dice.chance(80) {
            order.insert(dice.below(order.len() as u32 + 1) as usize, one);
        }
        Self { object, algorithm, operations, order }
    }
}

impl<O: Object> Case for Replay<O> {
    fn verdicts(&self) -> Vec<Verdict> {
        let is_accepted = self.algorithm.1(&self.operations, &self.order);
        vec![if is_accepted { Verdict::Order(self.order.clone()) } else { Verdict::Wrong }]
    }

    fn fault(&self, verdicts: &[Verdict]) -> Option<&'static str> {
        match (verdicts[0] != Verdict::Wrong, is_explained(&self.object, &self.operations, &self.order)) {
            (true, false) => Some("an invalid order is accepted"),
            (false, true) => Some("a valid order is rejected"),
            _ => None,
        }
    }

    fn shown(&self) -> String {
        format!("{:?} of\n{}", self.order, shown(&self.operations))
    }
}
