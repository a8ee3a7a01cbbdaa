//! Generates histories of concurrent clients by running a correct object, then optionally corrupting the result.

use std::sync::Arc;

use crate::definition::EXHAUSTIVE_OPERATIONS_MAX;
use crate::monitors::{Operations, NEVER, UNKNOWN};
use crate::object::{Call, Object};
use crate::rng::Rng;

#[derive(Clone, Copy, Debug)]
pub struct Operation {
    pub call: Call,
    pub began: u32,
    pub ended: u32,
    pub result: Option<u32>,
}

/// The size limits of a generated history.
#[derive(Clone, Copy)]
pub struct Shape {
    /// The minimum and maximum number of operations.
    operations: (u32, u32),
    clients: u32,
    pending: u32,
    corruptions: u32,
}

/// Histories for which brute force tries every order.
pub const SMALL: Shape = Shape {
    operations: (1, EXHAUSTIVE_OPERATIONS_MAX as u32),
    clients: 5,
    pending: EXHAUSTIVE_OPERATIONS_MAX as u32,
    corruptions: 4,
};
/// Histories for which brute force may give up.
pub const LONGER: Shape = Shape { operations: (11, 40), clients: 8, pending: 6, corruptions: 3 };
/// Long histories without corruption, which are therefore linearizable.
pub const LONG: Shape = Shape { operations: (41, 400), clients: 12, pending: 4, corruptions: 0 };
/// Uncorrupted histories with about 64 completions, to test the word boundary of bit sets.
pub const WORD: Shape = Shape { operations: (62, 66), ..LONG };

/// Returns a history, and whether it is uncorrupted.
pub fn generate<O: Object>(object: &O, rng: &mut Rng, shape: Shape) -> (Operations, bool) {
    let (mut operations, corruptions) = (correct_run(object, rng, shape), rng.below(shape.corruptions + 1));
    for _ in 0..corruptions {
        corrupt(object, rng, &mut operations);
    }
    (columns(object, operations), corruptions == 0)
}

fn correct_run<O: Object>(object: &O, rng: &mut Rng, shape: Shape) -> Vec<Operation> {
    let (fewest, most) = shape.operations;
    let count = (fewest + rng.below(most - fewest + 1).max(rng.below(most - fewest + 1))) as usize;
    let clients = 1 + rng.below(shape.clients) as usize;
    let (pending_percent, mut pending) = (rng.pick(&[0, 0, 5, 20, 35]), 0); // percent of operations that never complete
    let (mut state, mut fresh, mut position) = (object.start(), 0, 0);
    let (mut all, mut open): (Vec<Operation>, Vec<usize>) = (vec![], vec![]);
    let mut retries = 0;
    while all.len() < count || !open.is_empty() {
        if all.len() < count && open.len() < clients && (open.is_empty() || rng.chance(40)) {
            (fresh, position) = (fresh + 1, position + 1);
            open.push(all.len());
            all.push(Operation { call: object.draw(rng, &state, fresh), began: position, ended: NEVER, result: None });
            continue;
        }
        let at = rng.below(open.len() as u32) as usize;
        let each = &mut all[open[at]];
        if pending < shape.pending
            && rng.chance(if each.result.is_some() { pending_percent } else { pending_percent / 4 })
        {
            pending += 1;
            open.swap_remove(at);
        } else if each.result.is_none() {
            match step(object, rng, &state, each.call) {
                Some((after, result)) => (state, each.result) = (after, Some(result)),
                None if retries < 20 => retries += 1,
                None => (retries, _) = (0, open.swap_remove(at)), // it blocks forever
            }
        } else {
            position += 1;
            each.ended = position;
            open.swap_remove(at);
        }
    }
    all
}

/// Returns a random outcome of a call, or None if the call blocks.
fn step<O: Object>(object: &O, rng: &mut Rng, state: &O::State, call: Call) -> Option<(O::State, u32)> {
    let outcomes = object.outcomes(state, call);
    let chosen = rng.below(outcomes.len() as u32) as usize;
    outcomes.into_iter().nth(chosen).filter(|&(_, result)| !object.blocks(result))
}

/// Changes one result, swaps the intervals of two operations, or swaps two adjacent events.
fn corrupt<O: Object>(object: &O, rng: &mut Rng, operations: &mut [Operation]) {
    if rng.chance(25) {
        let [one, other] = [(); 2].map(|()| rng.below(operations.len() as u32) as usize);
        let (first, second) = (operations[one], operations[other]);
        if first.result.is_some() && second.result.is_some() {
            operations[one] = Operation { call: second.call, result: second.result, ..first };
            operations[other] = Operation { call: first.call, result: first.result, ..second };
        }
        return;
    }
    if rng.chance(50) {
        let at = rng.below(operations.len() as u32) as usize;
        let (call, other) = (operations[at].call, &operations[rng.below(operations.len() as u32) as usize]);
        let wrong_result = match rng.below(2) {
            0 => Some(object.wrong_result(rng, call)),
            _ => other.result.filter(|_| other.call.kind == call.kind),
        };
        operations[at].result = wrong_result.or(operations[at].result);
        return;
    }
    let position = 1 + rng.below(2 * operations.len() as u32);
    let swapped = |at: u32| {
        if at == position {
            position + 1
        } else if at == position + 1 {
            position
        } else {
            at
        }
    };
    if operations.iter().any(|each| each.began == position && each.ended == position + 1) {
        return;
    }
    for each in operations {
        (each.began, each.ended) = (swapped(each.began), swapped(each.ended));
    }
}

/// Converts operations to columns in invocation order, with dense positions.
pub fn columns<O: Object>(object: &O, mut operations: Vec<Operation>) -> Operations {
    let mut positions: Vec<u32> = operations.iter().flat_map(|each| [each.began, each.ended]).collect();
    positions.sort_unstable();
    let position = |at: u32| {
        if at == NEVER {
            NEVER
        } else {
            1 + positions.binary_search(&at).expect("all positions were collected") as u32
        }
    };
    operations.sort_by_key(|each| each.began);
    Operations {
        kind: operations.iter().map(|each| each.call.kind).collect(),
        first: operations.iter().map(|each| each.call.first).collect(),
        second: operations.iter().map(|each| each.call.second).collect(),
        result: operations.iter().map(|each| each.result.filter(|_| each.ended != NEVER).unwrap_or(UNKNOWN)).collect(),
        began: operations.iter().map(|each| position(each.began)).collect(),
        ended: operations.iter().map(|each| position(each.ended)).collect(),
        lists: Arc::new(object.lists()),
        size: object.size(),
    }
}

/// Formats one line per operation.
pub fn describe(operations: &Operations) -> String {
    let Operations { kind, first, second, result, began, ended, lists, .. } = operations;
    let line = |at: usize| {
        let end = if ended[at] == NEVER { String::new() } else { format!(" to {}: {}", ended[at], result[at]) };
        format!("{at}: kind {} ({}, {}) from {}{end}\n", kind[at], first[at], second[at], began[at])
    };
    (0..operations.len()).map(line).chain([format!("{lists:?}")]).collect()
}
