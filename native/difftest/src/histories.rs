//! Generates histories of concurrent clients by running a correct object, then optionally corrupting the result.

use std::sync::Arc;

use crate::definition::FEW;
use crate::dice::Dice;
use crate::monitors::{Operations, NEVER, UNTOLD};
use crate::object::{Call, Object};

#[derive(Clone, Copy, Debug)]
pub struct Operation {
    pub call: Call,
    pub began: u32,
    pub ended: u32,
    pub answer: Option<u32>,
}

/// The size limits of a generated history.
#[derive(Clone, Copy)]
pub struct Shape {
    /// The minimum and maximum number of operations.
    operations: (u32, u32),
    clients: u32,
    pending: u32,
    disturbances: u32,
}

/// Histories for which brute force tries every order.
pub const SMALL: Shape = Shape { operations: (1, FEW as u32), clients: 5, pending: FEW as u32, disturbances: 4 };
/// Histories for which brute force may give up.
pub const LONGER: Shape = Shape { operations: (11, 40), clients: 8, pending: 6, disturbances: 3 };
/// Long histories without corruption, which are therefore linearizable.
pub const LONG: Shape = Shape { operations: (41, 400), clients: 12, pending: 4, disturbances: 0 };
/// Uncorrupted histories with about 64 completions, to test the word boundary of bit sets.
pub const WORD: Shape = Shape { operations: (62, 66), ..LONG };

/// Returns a history, and whether it is uncorrupted.
pub fn drawn<O: Object>(object: &O, dice: &mut Dice, shape: Shape) -> (Operations, bool) {
    let (mut operations, disturbances) = (honest(object, dice, shape), dice.below(shape.disturbances + 1));
    for _ in 0..disturbances {
        disturb(object, dice, &mut operations);
    }
    (columns(object, operations), disturbances == 0)
}

fn honest<O: Object>(object: &O, dice: &mut Dice, shape: Shape) -> Vec<Operation> {
    let (fewest, most) = shape.operations;
    let count = (fewest + dice.below(most - fewest + 1).max(dice.below(most - fewest + 1))) as usize;
    let clients = 1 + dice.below(shape.clients) as usize;
    let (lost, mut pending) = (dice.pick(&[0, 0, 5, 20, 35]), 0); // percent of operations that never complete
    let (mut state, mut fresh, mut place) = (object.start(), 0, 0);
    let (mut all, mut open): (Vec<Operation>, Vec<usize>) = (vec![], vec![]);
    let mut waits = 0;
    while all.len() < count || !open.is_empty() {
        if all.len() < count && open.len() < clients && (open.is_empty() || dice.chance(40)) {
            (fresh, place) = (fresh + 1, place + 1);
            open.push(all.len());
            all.push(Operation { call: object.draw(dice, &state, fresh), began: place, ended: NEVER, answer: None });
            continue;
        }
        let at = dice.below(open.len() as u32) as usize;
        let each = &mut all[open[at]];
        if pending < shape.pending && dice.chance(if each.answer.is_some() { lost } else { lost / 4 }) {
            pending += 1;
            open.swap_remove(at);
        } else if each.answer.is_none() {
            match step(object, dice, &state, each.call) {
                Some((after, answer)) => (state, each.answer) = (after, Some(answer)),
                None if waits < 20 => waits += 1,
                None => (waits, _) = (0, open.swap_remove(at)), // it blocks forever
            }
        } else {
            place += 1;
            each.ended = place;
            open.swap_remove(at);
        }
    }
    all
}

/// Returns a random outcome of a call, or None if the call blocks.
fn step<O: Object>(object: &O, dice: &mut Dice, state: &O::State, call: Call) -> Option<(O::State, u32)> {
    let outcomes = object.outcomes(state, call);
    let chosen = dice.below(outcomes.len() as u32) as usize;
    outcomes.into_iter().nth(chosen).filter(|&(_, answer)| !object.waits(answer))
}

/// Changes one result, swaps the intervals of two operations, or swaps two adjacent events.
fn disturb<O: Object>(object: &O, dice: &mut Dice, operations: &mut [Operation]) {
    if dice.chance(25) {
        let [one, other] = [(); 2].map(|()| dice.below(operations.len() as u32) as usize);
        let (first, second) = (operations[one], operations[other]);
        if first.answer.is_some() && second.answer.is_some() {
            operations[one] = Operation { call: second.call, answer: second.answer, ..first };
            operations[other] = Operation { call: first.call, answer: first.answer, ..second };
        }
        return;
    }
    if dice.chance(50) {
        let at = dice.below(operations.len() as u32) as usize;
        let (call, other) = (operations[at].call, &operations[dice.below(operations.len() as u32) as usize]);
        let lie = match dice.below(2) {
            0 => Some(object.lie(dice, call)),
            _ => other.answer.filter(|_| other.call.deed == call.deed),
        };
        operations[at].answer = lie.or(operations[at].answer);
        return;
    }
    let place = 1 + dice.below(2 * operations.len() as u32);
    let swapped = |at: u32| {
        if at == place {
            place + 1
        } else if at == place + 1 {
            place
        } else {
            at
        }
    };
    if operations.iter().any(|each| each.began == place && each.ended == place + 1) {
        return;
    }
    for each in operations {
        (each.began, each.ended) = (swapped(each.began), swapped(each.ended));
    }
}

/// Converts operations to columns in invocation order, with dense positions.
pub fn columns<O: Object>(object: &O, mut operations: Vec<Operation>) -> Operations {
    let mut places: Vec<u32> = operations.iter().flat_map(|each| [each.began, each.ended]).collect();
    places.sort_unstable();
    let place = |at: u32| if at == NEVER { NEVER } else { 1 + places.binary_search(&at).expect("all positions were collected") as u32 };
    operations.sort_by_key(|each| each.began);
    Operations {
        deed: operations.iter().map(|each| each.call.deed).collect(),
        first: operations.iter().map(|each| each.call.first).collect(),
        second: operations.iter().map(|each| each.call.second).collect(),
        answer: operations.iter().map(|each| each.answer.filter(|_| each.ended != NEVER).unwrap_or(UNTOLD)).collect(),
        began: operations.iter().map(|each| place(each.began)).collect(),
        ended: operations.iter().map(|each| place(each.ended)).collect(),
        lists: Arc::new(object.lists()),
        size: object.size(),
    }
}

/// Formats one line per operation.
pub fn shown(operations: &Operations) -> String {
    let Operations { deed, first, second, answer, began, ended, lists, .. } = operations;
    let line = |at: usize| {
        let end = if ended[at] == NEVER { String::new() } else { format!(" to {}: {}", ended[at], answer[at]) };
        format!("{at}: kind {} ({}, {}) from {}{end}\n", deed[at], first[at], second[at], began[at])
    };
    (0..operations.len()).map(line).chain([format!("{lists:?}")]).collect()
}
