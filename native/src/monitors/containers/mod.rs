//! The algorithm common to all container monitors: it resolves pending takes and minimizes conflicts.
//!
//! Pending takes are first assigned greedily to the elements that must be removed, earliest deadline first. If that
//! gives no linearization, the problem is relaxed so that pending takes may remove any number of elements. A conflict
//! in the relaxed problem refutes the history; otherwise it is left undecided.
//!
//! `moments` defines moments and windows, and `contents` defines adds, takes and looks.

mod both_orders;
pub mod contents;
mod depth;
mod earliest_end;
mod empty_takes;
mod free;
mod marks;
mod minimal_core;
mod moments;
mod nested;
mod pile;
mod pool;
mod waiting;

pub use both_orders::merge_orders;
use contents::LOOK;
pub use contents::{Contents, Element};
use depth::DepthTree;
pub use earliest_end::EarliestEnd;
pub use empty_takes::{empty_moments, EmptyTakes};
pub use free::FreeMoments;
use minimal_core::minimal_core;
pub use moments::Window;
pub use nested::NestedOrder;
pub use pile::Pile;
pub use pool::Pool;
use waiting::WindowTree;

use super::{Decision, Operations, NEVER};

/// Operations that conflict when combined with all other operations on the same elements.
pub struct Conflict(pub Vec<u32>);

impl Conflict {
    pub fn between(contents: &Contents, elements: impl IntoIterator<Item = u32>) -> Self {
        Self(elements.into_iter().map(|each| contents.elements[each as usize].adder).collect())
    }

    /// Returns the conflict of `operation` with elements, selected by `among`, whose lifetimes cover its window.
    pub fn covered(contents: &Contents, operation: u32, window: Window, among: impl Fn(&Element) -> bool) -> Self {
        let mut by_end: Vec<&Element> = contents.elements.iter().filter(|each| among(each)).collect();
        by_end.sort_by_key(|each| each.added.last);
        let (mut moment, mut added_count, mut cover) = (window.first, 0, vec![]);
        while moment <= window.last {
            let newly_added = by_end[added_count..].iter().take_while(|each| each.added.last < moment).count();
            let longest = by_end[added_count..added_count + newly_added]
                .iter()
                .chain(cover.last())
                .max_by_key(|each| each.taken.first);
            let longest = *longest.expect("the window is covered");
            (moment, added_count) = (longest.taken.first, added_count + newly_added);
            cover.push(longest);
        }
        Self(cover.into_iter().map(|each| each.adder).chain([operation]).collect())
    }
}

/// The parts of the algorithm that depend on the kind of container.
pub struct Discipline {
    /// Returns a linearization or a conflict.
    pub order: fn(&Contents) -> Result<Vec<u32>, Conflict>,
    /// Returns for each element the moment by which other results require it to be removed.
    pub deadlines: fn(&Contents) -> Vec<u32>,
    /// Returns the operations that impose the given (deadline, element) pairs.
    pub evidence: fn(&Contents, &[(u32, u32)]) -> Vec<u32>,
}

/// Returns the operation that completes at each deadline, for containers in which one operation imposes it.
pub fn completing_operations(contents: &Contents, deadlines_left: &[(u32, u32)]) -> Vec<u32> {
    deadlines_left.iter().map(|&(deadline, _)| contents.moments.ends[deadline as usize]).collect()
}

pub fn decide(discipline: &Discipline, operations: &Operations) -> Decision {
    let mut contents = match Contents::of(operations) {
        Ok(contents) => contents,
        Err(decision) => return decision,
    };
    match order(discipline, &mut contents) {
        Ok(Some(order)) => Decision::Order(order),
        Ok(None) => Decision::Undecided,
        Err(conflict) => minimize(discipline, operations, &contents, conflict),
    }
}

/// Returns a linearization, or None if it is unclear which elements the pending takes removed.
fn order(discipline: &Discipline, contents: &mut Contents) -> Result<Option<Vec<u32>>, Conflict> {
    if contents.pending_takes.is_empty() {
        return (discipline.order)(contents).map(Some);
    }
    assign_pending_takes(discipline, contents)?;
    if let Ok(order) = (discipline.order)(contents) {
        return Ok(Some(order));
    }
    relax_pending_takes(contents);
    (discipline.order)(contents).map(|_| None)
}

/// Assigns pending takes to the elements that must be removed, the earliest take to the earliest deadline.
fn assign_pending_takes(discipline: &Discipline, contents: &mut Contents) -> Result<(), Conflict> {
    let (deadline, last) = ((discipline.deadlines)(contents), contents.moments.last());
    let remaining = (0..).zip(&contents.elements).filter(|(_, element)| element.taker == NEVER);
    let deadlines_left = remaining.map(|(each, _)| (deadline[each as usize], each));
    let mut deadlines_left: Vec<(u32, u32)> = deadlines_left.filter(|&(deadline, _)| deadline < last).collect();
    deadlines_left.sort_unstable();
    let begins = |each: u32| contents.moments.windows[each as usize].first;
    let in_time = deadlines_left
        .iter()
        .zip(&contents.pending_takes)
        .take_while(|&(&(deadline, _), &each)| begins(each) <= deadline)
        .count();
    if in_time < deadlines_left.len() {
        let late = &deadlines_left[..=in_time];
        let adders = late.iter().map(|&(_, element)| contents.elements[element as usize].adder);
        return Err(Conflict(adders.chain((discipline.evidence)(contents, late)).collect()));
    }
    for (at, (_, element)) in deadlines_left.into_iter().enumerate() {
        let taker = contents.pending_takes[at];
        contents.take(element as usize, taker, contents.moments.windows[taker as usize]);
    }
    Ok(())
}

/// Allows every remaining element to be removed at any time after the first pending take began.
fn relax_pending_takes(contents: &mut Contents) {
    let first = contents.moments.windows[contents.pending_takes[0] as usize].first;
    let (last, never) = (contents.moments.last(), contents.moments.never());
    for element in 0..contents.elements.len() {
        if contents.elements[element].taken.last >= last {
            contents.take(element, NEVER, Window { first, last: never });
        }
    }
}

/// Shrinks a conflict to a minimal core, first by whole elements and then by peeks.
fn minimize(discipline: &Discipline, operations: &Operations, contents: &Contents, conflict: Conflict) -> Decision {
    let is_refuted = |core: &[u32]| {
        let mut part = [core, &contents.pending_takes].concat();
        part.sort_unstable();
        part.dedup();
        Contents::of(&operations.only(&part)).is_ok_and(|mut contents| order(discipline, &mut contents).is_err())
    };
    let element_of = |each: &u32| contents.element(operations, *each);
    let mut elements: Vec<u32> = conflict.0.iter().filter_map(element_of).collect();
    elements.sort_unstable();
    elements.dedup();
    let groups = elements.into_iter().map(|each| contents.operations_on(each).collect());
    let empty_takes = conflict.0.iter().filter(|each| element_of(each).is_none()).map(|&each| vec![each]);
    let core =
        minimal_core(groups.chain(empty_takes).collect(), |subset: &[Vec<u32>]| is_refuted(&subset.concat())).concat();
    let (looks, others): (Vec<u32>, Vec<u32>) =
        core.into_iter().partition(|&each| operations.kind[each as usize] == LOOK);
    let looks = minimal_core(looks, |subset| is_refuted(&[subset, &others].concat()));
    Decision::core([looks, others].concat())
}
