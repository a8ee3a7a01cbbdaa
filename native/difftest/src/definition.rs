//! A brute-force linearizability checker, written from the definition.

use rustc_hash::FxHashSet;

use crate::monitors::{Operations, NEVER, UNTOLD};
use crate::object::{call, Object};

/// The maximum number of operations for which every order is tried.
pub const FEW: usize = 10;
/// The number of configurations after which brute force gives up on a longer history.
const PATIENCE: usize = 500;

/// Returns whether brute force finds a linearization.
pub fn has_order<O: Object>(object: &O, operations: &Operations) -> bool {
    assert!(operations.len() <= 64);
    goes_on(object, operations, 0, &object.start(), &mut FxHashSet::default())
}

fn goes_on<O: Object>(
    object: &O,
    operations: &Operations,
    done: u64,
    state: &O::State,
    tried: &mut FxHashSet<(u64, O::State)>,
) -> bool {
    let left = || (0..operations.len()).filter(|&each| done >> each & 1 == 0);
    let next_end = left().map(|each| operations.ended[each]).min().unwrap_or(NEVER);
    if next_end == NEVER {
        return true;
    }
    if !tried.insert((done, state.clone())) || (operations.len() > FEW && tried.len() > PATIENCE) {
        return false;
    }
    left().filter(|&each| operations.began[each] < next_end).any(|each| {
        answered(object, operations, state, each)
            .filter(|after| !operations.is_pending(each) || after != state) // a pending no-op can be omitted
            .any(|after| goes_on(object, operations, done | 1 << each, &after, tried))
    })
}

/// Returns the states that an operation can lead to with its recorded result.
pub fn answered<O: Object>(
    object: &O,
    operations: &Operations,
    state: &O::State,
    each: usize,
) -> impl Iterator<Item = O::State> {
    let told = operations.answer[each];
    let outcomes = object.outcomes(state, call(operations, each)).into_iter();
    outcomes.filter(move |&(_, answer)| told == UNTOLD || answer == told).map(|(after, _)| after)
}

/// Returns whether `order` contains each completed operation once, respects real time and matches all results.
pub fn is_explained<O: Object>(object: &O, operations: &Operations, order: &[u32]) -> bool {
    let (mut left, mut states, mut latest) = (vec![true; operations.len()], vec![object.start()], 0);
    for each in order.iter().map(|&each| each as usize) {
        if !left.get_mut(each).is_some_and(std::mem::take) || operations.ended[each] < latest {
            return false;
        }
        latest = latest.max(operations.began[each]);
        states = states.iter().flat_map(|state| answered(object, operations, state, each)).collect();
        states.sort_unstable();
        states.dedup();
    }
    !states.is_empty() && (0..operations.len()).all(|each| !left[each] || operations.is_pending(each))
}

/// Returns the reason why `core` is not a valid refutation, or None if it is one.
pub fn fault_of_core<O: Object>(object: &O, operations: &Operations, core: &[u32]) -> Option<&'static str> {
    if !core.is_sorted_by(|one, next| one < next) || core.iter().any(|&each| each as usize >= operations.len()) {
        return Some("the core is not a sorted subset of the history");
    }
    if has_order(object, operations) {
        return Some("the history is linearizable");
    }
    has_order(object, &where_only_these_are_known(object, operations, core)).then_some("the core is linearizable")
}

/// Returns the history with all operations outside `core` made pending, and the independent ones removed.
fn where_only_these_are_known<O: Object>(object: &O, operations: &Operations, core: &[u32]) -> Operations {
    let left_out = |each: u32| !core.contains(&each);
    let numbers = 0..operations.len() as u32;
    let (mut part, kept) = (
        operations.clone(),
        numbers.filter(|&each| !left_out(each) || !object.is_apart(operations, each as usize, core)),
    );
    for each in (0..operations.len()).filter(|&each| left_out(each as u32)) {
        (part.answer[each], part.ended[each]) = (UNTOLD, NEVER);
    }
    part.only(&kept.collect::<Vec<u32>>())
}
