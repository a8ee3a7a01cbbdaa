//! Property: the search finds a linearization if and only if one exists.

use std::convert::Infallible;

use super::Case;
use crate::definition::{has_order, is_linearization, successors};
use crate::histories::{describe, generate, SMALL};
use crate::linearizability::{search, Model, Subhistory, NEVER};
use crate::monitors::{history::Verdict, Operations};
use crate::object::{call, Object};
use crate::rng::Rng;

pub struct Search<O> {
    object: O,
    states: u32,
    operations: Operations,
}

impl<O: Object<State = u32>> Search<O> {
    pub fn generate(object: O, states: u32, rng: &mut Rng) -> Self {
        Self { operations: generate(&object, rng, SMALL).0, object, states }
    }

    /// Returns the index of the first operation with the same call and result.
    fn signature_code(&self, each: usize) -> u32 {
        let signature = |each| (call(&self.operations, each), self.operations.result[each]);
        (0..each).find(|&other| signature(other) == signature(each)).unwrap_or(each) as u32
    }

    fn is_pure(&self, each: usize) -> bool {
        (0..self.states)
            .all(|state| successors(&self.object, &self.operations, &state, each).all(|after| after == state))
    }
}

impl<O: Object<State = u32>> Model for &Search<O> {
    type Error = Infallible;

    fn step(&mut self, state: u32, signature: u32, after: &mut Vec<u32>) -> Result<(), Infallible> {
        let states =
            successors(&self.object, &self.operations, &state, signature as usize).fold(0, |set, each| set | 1 << each);
        after.extend((0..self.states).filter(|each| states >> each & 1 == 1));
        Ok(())
    }
}

impl<O: Object<State = u32>> Case for Search<O> {
    fn verdicts(&self) -> Vec<Verdict> {
        let (operations, all) = (&self.operations, || 0..self.operations.len());
        let ended = |each| if operations.is_pending(each) { NEVER } else { operations.ended[each].into() };
        let subhistory = Subhistory {
            signature: all().map(|each| self.signature_code(each)).collect(),
            began: all().map(|each| operations.began[each].into()).collect(),
            ended: all().map(ended).collect(),
            steps_max: u64::MAX,
        };
        let pure: Vec<bool> = all().map(|each| self.is_pure(each)).collect();
        let Ok(result) = search(&subhistory, &pure, &mut &*self, &[self.object.start()], &mut || Ok(()));
        vec![match (result.order, result.stuck) {
            (Some(order), _) if result.decided => Verdict::Order(order),
            (None, Some(event)) if result.decided => Verdict::Refuted { event, core: vec![] },
            _ => Verdict::Undecided,
        }]
    }

    fn find_error(&self, verdicts: &[Verdict]) -> Option<&'static str> {
        let Self { object, operations, .. } = self;
        match &verdicts[0] {
            Verdict::Order(order) => (!is_linearization(object, operations, order)).then_some("the order is invalid"),
            Verdict::Refuted { .. } => has_order(object, operations).then_some("the history is linearizable"),
            _ => Some("the search gave up"),
        }
    }

    fn describe(&self) -> String {
        describe(&self.operations)
    }
}
