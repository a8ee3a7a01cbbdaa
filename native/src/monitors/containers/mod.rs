//! What decides all containers: an order as long as every take was answered, and what those may have taken that were not.

mod both_orders;
pub mod contents;
mod depth;
mod free;
mod least;
mod marks;
mod moments;
mod nested;
mod pile;
mod pool;
mod soonest;
mod vain;
mod waiting;

pub use both_orders::in_both;
use contents::LOOK;
pub use contents::{Contents, Element};
use depth::Depth;
pub use free::Free;
use least::least;
pub use moments::Window;
pub use nested::Nested;
pub use pile::Pile;
pub use pool::Pool;
pub use soonest::Soonest;
pub use vain::{vain_moments, Vain};
use waiting::Waiting;

use super::{Decision, Operations, NEVER};

/// Operations that conflict when combined with all other operations on the same elements.
pub struct Clash(pub Vec<u32>);

impl Clash {
    pub fn between(contents: &Contents, elements: impl IntoIterator<Item = u32>) -> Self {
        Self(elements.into_iter().map(|each| contents.elements[each as usize].adder).collect())
    }

    /// Returns the conflict of `operation` with elements, selected by `among`, whose lifetimes cover its window.
    pub fn covered(contents: &Contents, operation: u32, window: Window, among: impl Fn(&Element) -> bool) -> Self {
        let mut by_end: Vec<&Element> = contents.elements.iter().filter(|each| among(each)).collect();
        by_end.sort_by_key(|each| each.added.last);
        let (mut moment, mut came, mut cover) = (window.first, 0, vec![]);
        while moment <= window.last {
            let coming = by_end[came..].iter().take_while(|each| each.added.last < moment).count();
            let longest = by_end[came..came + coming].iter().chain(cover.last()).max_by_key(|each| each.taken.first);
            let longest = *longest.expect("the window is covered");
            (moment, came) = (longest.taken.first, came + coming);
            cover.push(longest);
        }
        Self(cover.into_iter().map(|each| each.adder).chain([operation]).collect())
    }
}

/// The parts of the algorithm that depend on the kind of container.
pub struct Kind {
    /// Returns a linearization or a conflict.
    pub order: fn(&Contents) -> Result<Vec<u32>, Clash>,
    /// Returns for each element the moment by which other results require it to be removed.
    pub due: fn(&Contents) -> Vec<u32>,
    /// Returns the operations that impose the given (deadline, element) pairs.
    pub because: fn(&Contents, &[(u32, u32)]) -> Vec<u32>,
}

/// Returns the operation that completes at each deadline, for containers in which one operation imposes it.
pub fn of_one(contents: &Contents, dues: &[(u32, u32)]) -> Vec<u32> {
    dues.iter().map(|&(due, _)| contents.moments.ends[due as usize]).collect()
}

pub fn decide(kind: &Kind, operations: &Operations) -> Decision {
    let mut contents = match Contents::of(operations) {
        Ok(contents) => contents,
        Err(decision) => return decision,
    };
    match order(kind, &mut contents) {
        Ok(Some(order)) => Decision::Order(order),
        Ok(None) => Decision::Open,
        Err(clash) => refusal(kind, operations, &contents, clash),
    }
}

/// Returns a linearization, or None if it is unclear which elements the pending takes removed.
fn order(kind: &Kind, contents: &mut Contents) -> Result<Option<Vec<u32>>, Clash> {
    if contents.unheard.is_empty() {
        return (kind.order)(contents).map(Some);
    }
    taken_in_time(kind, contents)?;
    if let Ok(order) = (kind.order)(contents) {
        return Ok(Some(order));
    }
    taken_at_will(contents);
    (kind.order)(contents).map(|_| None)
}

/// Assigns pending takes to the elements that must be removed, the earliest take to the earliest deadline.
fn taken_in_time(kind: &Kind, contents: &mut Contents) -> Result<(), Clash> {
    let (due, last) = ((kind.due)(contents), contents.moments.last());
    let stayed = (0..).zip(&contents.elements).filter(|(_, element)| element.taker == NEVER);
    let dues = stayed.map(|(each, _)| (due[each as usize], each));
    let mut dues: Vec<(u32, u32)> = dues.filter(|&(due, _)| due < last).collect();
    dues.sort_unstable();
    let begins = |each: u32| contents.moments.windows[each as usize].first;
    let in_time = dues.iter().zip(&contents.unheard).take_while(|(&(due, _), &each)| begins(each) <= due).count();
    if in_time < dues.len() {
        let late = &dues[..=in_time];
        let adders = late.iter().map(|&(_, element)| contents.elements[element as usize].adder);
        return Err(Clash(adders.chain((kind.because)(contents, late)).collect()));
    }
    for (at, (_, element)) in dues.into_iter().enumerate() {
        let taker = contents.unheard[at];
        contents.take(element as usize, taker, contents.moments.windows[taker as usize]);
    }
    Ok(())
}

/// Allows every remaining element to be removed at any time after the first pending take began.
fn taken_at_will(contents: &mut Contents) {
    let first = contents.moments.windows[contents.unheard[0] as usize].first;
    let (last, never) = (contents.moments.last(), contents.moments.never());
    for element in 0..contents.elements.len() {
        if contents.elements[element].taken.last >= last {
            contents.take(element, NEVER, Window { first, last: never });
        }
    }
}

/// Shrinks a conflict to a minimal core, first by whole elements and then by peeks.
fn refusal(kind: &Kind, operations: &Operations, contents: &Contents, clash: Clash) -> Decision {
    let is_refused = |core: &[u32]| {
        let mut part = [core, &contents.unheard].concat();
        part.sort_unstable();
        part.dedup();
        Contents::of(&operations.only(&part)).is_ok_and(|mut contents| order(kind, &mut contents).is_err())
    };
    let about = |each: &u32| contents.element(operations, *each);
    let mut elements: Vec<u32> = clash.0.iter().filter_map(about).collect();
    elements.sort_unstable();
    elements.dedup();
    let stories = elements.into_iter().map(|each| contents.story(each).collect());
    let vain = clash.0.iter().filter(|each| about(each).is_none()).map(|&each| vec![each]);
    let core = least(stories.chain(vain).collect(), |some: &[Vec<u32>]| is_refused(&some.concat())).concat();
    let (looks, others): (Vec<u32>, Vec<u32>) =
        core.into_iter().partition(|&each| operations.deed[each as usize] == LOOK);
    let looks = least(looks, |some| is_refused(&[some, &others].concat()));
    Decision::core([looks, others].concat())
}
