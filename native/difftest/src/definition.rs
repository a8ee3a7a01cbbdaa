//! A brute-force linearizability checker, written from the definition.

use rustc_hash::FxHashSet;

use crate::monitors::{Operations, NEVER, UNKNOWN};
use crate::object::{call, Object};

/// The maximum number of operations for which every order is tried.
pub const EXHAUSTIVE_OPERATIONS_MAX: usize = 10;
/// The number of configurations after which brute force gives up on a longer history.
const CONFIGURATIONS_MAX: usize = 500;

/// Returns whether brute force finds a linearization.
pub fn has_order<O: Object>(object: &O, operations: &Operations) -> bool {
    assert!(operations.len() <= 64);
    can_complete(object, operations, 0, &object.start(), &mut FxHashSet::default())
}

fn can_complete<O: Object>(
    object: &O,
    operations: &Operations,
    done: u64,
    state: &O::State,
    tried: &mut FxHashSet<(u64, O::State)>,
) -> bool {
    let remaining = || (0..operations.len()).filter(|&each| done >> each & 1 == 0);
    let next_end = remaining().map(|each| operations.ended[each]).min().unwrap_or(NEVER);
    if next_end == NEVER {
        return true;
    }
    if !tried.insert((done, state.clone()))
        || (operations.len() > EXHAUSTIVE_OPERATIONS_MAX && tried.len() > CONFIGURATIONS_MAX)
    {
        return false;
    }
    remaining().filter(|&each| operations.began[each] < next_end).any(|each| {
        successors(object, operations, state, each)
            .filter(|after| !operations.is_pending(each) || after != state) // a pending no-op can be omitted
            .any(|after| can_complete(object, operations, done | 1 << each, &after, tried))
    })
}

/// Returns the states that an operation can lead to with its recorded result.
pub fn successors<O: Object>(
    object: &O,
    operations: &Operations,
    state: &O::State,
    each: usize,
) -> impl Iterator<Item = O::State> {
    let recorded = operations.result[each];
    let outcomes = object.outcomes(state, call(operations, each)).into_iter();
    outcomes.filter(move |&(_, result)| recorded == UNKNOWN || result == recorded).map(|(after, _)| after)
}

/// Returns whether `order` contains each completed operation once, respects real time and matches all results.
pub fn is_linearization<O: Object>(object: &O, operations: &Operations, order: &[u32]) -> bool {
    let (mut remaining, mut states, mut latest) = (vec![true; operations.len()], vec![object.start()], 0);
    for each in order.iter().map(|&each| each as usize) {
        if !remaining.get_mut(each).is_some_and(std::mem::take) || operations.ended[each] < latest {
            return false;
        }
        latest = latest.max(operations.began[each]);
        states = states.iter().flat_map(|state| successors(object, operations, state, each)).collect();
        states.sort_unstable();
        states.dedup();
    }
    !states.is_empty() && (0..operations.len()).all(|each| !remaining[each] || operations.is_pending(each))
}

/// Returns the reason why `core` is not a valid refutation, or None if it is one.
pub fn core_error<O: Object>(object: &O, operations: &Operations, core: &[u32]) -> Option<&'static str> {
    if !core.is_sorted_by(|one, next| one < next) || core.iter().any(|&each| each as usize >= operations.len()) {
        return Some("the core is not a sorted subset of the history");
    }
    if has_order(object, operations) {
        return Some("the history is linearizable");
    }
    has_order(object, &restrict_to_core(object, operations, core)).then_some("the core is linearizable")
}

/// Returns the history with all operations outside `core` made pending, and the independent ones removed.
fn restrict_to_core<O: Object>(object: &O, operations: &Operations, core: &[u32]) -> Operations {
    let left_out = |each: u32| !core.contains(&each);
    let numbers = 0..operations.len() as u32;
    let (mut part, selected) = (
        operations.clone(),
        numbers.filter(|&each| !left_out(each) || !object.is_independent(operations, each as usize, core)),
    );
    for each in (0..operations.len()).filter(|&each| left_out(each as u32)) {
        (part.result[each], part.ended[each]) = (UNKNOWN, NEVER);
    }
    part.only(&selected.collect::<Vec<u32>>())
}
