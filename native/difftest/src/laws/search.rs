//! Property: the search finds a linearization if and only if one exists.

use std::convert::Infallible;

use super::Case;
use crate::definition::{answered, has_order, is_explained};
use crate::dice::Dice;
use crate::histories::{drawn, shown, SMALL};
use crate::linearizability::{search, Model, Shard, NEVER};
use crate::monitors::{history::Verdict, Operations};
use crate::object::{call, Object};

pub struct Search<O> {
    object: O,
    states: u32,
    operations: Operations,
}

impl<O: Object<State = u32>> Search<O> {
    pub fn drawn(object: O, states: u32, dice: &mut Dice) -> Self {
        Self { operations: drawn(&object, dice, SMALL).0, object, states }
    }

    /// Returns the index of the first operation with the same call and result.
    fn form(&self, each: usize) -> u32 {
        let told = |each| (call(&self.operations, each), self.operations.answer[each]);
        (0..each).find(|&other| told(other) == told(each)).unwrap_or(each) as u32
    }

    fn is_pure(&self, each: usize) -> bool {
        (0..self.states).all(|state| answered(&self.object, &self.operations, &state, each).all(|after| after == state))
    }
}

impl<O: Object<State = u32>> Model for &Search<O> {
    type Fault = Infallible;

    fn step(&mut self, state: u32, form: u32, after: &mut Vec<u32>) -> Result<(), Infallible> {
        let states =
            answered(&self.object, &self.operations, &state, form as usize).fold(0, |set, each| set | 1 << each);
        after.extend((0..self.states).filter(|each| states >> each & 1 == 1));
        Ok(())
    }
}

impl<O: Object<State = u32>> Case for Search<O> {
    fn verdicts(&self) -> Vec<Verdict> {
        let (operations, all) = (&self.operations, || 0..self.operations.len());
        let ended = |each| if operations.is_pending(each) { NEVER } else { operations.ended[each].into() };
        let shard = Shard {
            form: all().map(|each| self.form(each)).collect(),
            began: all().map(|each| operations.began[each].into()).collect(),
            ended: all().map(ended).collect(),
            steps_max: u64::MAX,
        };
        let pure: Vec<bool> = all().map(|each| self.is_pure(each)).collect();
        let Ok(found) = search(&shard, &pure, &mut &*self, &[self.object.start()], &mut || Ok(()));
        vec![match (found.order, found.stuck) {
            (Some(order), _) if found.decided => Verdict::Order(order),
            (None, Some(event)) if found.decided => Verdict::Refuted { event, core: vec![] },
            _ => Verdict::Open,
        }]
    }

    fn fault(&self, verdicts: &[Verdict]) -> Option<&'static str> {
        let Self { object, operations, .. } = self;
        match &verdicts[0] {
            Verdict::Order(order) => (!is_explained(object, operations, order)).then_some("the order is invalid"),
            Verdict::Refuted { .. } => has_order(object, operations).then_some("the history is linearizable"),
            _ => Some("the search gave up"),
        }
    }

    fn shown(&self) -> String {
        shown(&self.operations)
    }
}
