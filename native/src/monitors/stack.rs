//! Linearizability monitor for a LIFO stack.
//!
//! An element can be at the bottom if it can be pushed and popped at moments when no other element is certainly
//! present, and is alone whenever it is observed. The other elements must then fit between those moments. The algorithm
//! removes elements from the bottom up. If none of the remaining elements can be at the bottom, they conflict.
//!
//! Precondition: each element is added at most once.
//!
//! Cost: O(n log n) for n operations.

use super::containers::contents::{ADD, TAKE};
use super::containers::{self, empty_moments, Conflict, Contents, Discipline, Element, FreeMoments, NestedOrder, Pile};
use super::{Decision, Object, Operations, NEVER, NULL};
use crate::counting_sort::counting_sort;

const STACK: Discipline = Discipline { order, deadlines, evidence };

/// The number of elements fetched in one batch. They are scattered in memory, and batching overlaps the cache misses.
const FETCH_BATCH_SIZE: usize = 256;

/// The sequential model, with the top last.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Stack(Vec<u32>);

impl Object for Stack {
    fn apply(&mut self, kind: u8, element: u32, _: u32) -> Option<u32> {
        match kind {
            ADD => self.0.push(element),
            TAKE => return Some(self.0.pop().unwrap_or(NULL)),
            _ => return Some(self.0.last().copied().unwrap_or(NULL)),
        }
        Some(NULL)
    }
}

pub fn decide(operations: &Operations) -> Decision {
    containers::decide(&STACK, operations)
}

fn order(contents: &Contents) -> Result<Vec<u32>, Conflict> {
    let mut nested =
        NestedOrder::new(contents, empty_moments(contents, &mut FreeMoments::new(contents.moments.never()))?);
    let elements = 0..contents.elements.len() as u32;
    let (lasting, brief): (Vec<u32>, Vec<u32>) = elements.partition(|&each| lasts(contents, each));
    let mut pile = Pile::new(contents, &lasting);
    for batch in pile.order(&lasting).map_err(|stuck| Conflict::between(contents, stuck))?.chunks(FETCH_BATCH_SIZE) {
        let fetched: Vec<Element> = batch.iter().map(|&each| contents.elements[each as usize]).collect();
        for (&each, element) in batch.iter().zip(&fetched) {
            let mut timed_operations = timed_operations(element, contents.looks(each as usize), &pile.moments);
            nested.place(element, &mut timed_operations);
            timed_operations.into_iter().for_each(|(moment, _)| nested.mark(moment));
        }
    }
    for each in brief {
        let element = &contents.elements[each as usize];
        let observations = contents.observations(each).map(|(observer, _)| observer);
        let mut timed_operations: Vec<(u32, u32)> =
            [element.adder].into_iter().chain(observations).map(|each| (element.taken.first, each)).collect();
        nested.place(element, &mut timed_operations);
    }
    Ok(nested.order())
}

/// Returns whether an element is certainly present for a while. Otherwise its operations fit into one moment.
fn lasts(contents: &Contents, element: u32) -> bool {
    let element = &contents.elements[element as usize];
    element.added.last < element.taken.first
}

/// Returns (moment, operation) for each operation on an element, in order. The moments ascend: two inverted moments
/// would lie in both windows, so the pile would have given both operations the same one.
fn timed_operations(&Element { adder, taker, .. }: &Element, looks: &[u32], moments: &[u32]) -> Vec<(u32, u32)> {
    let at = |&each: &u32| (moments[each as usize], each);
    let mut timed_operations: Vec<(u32, u32)> = looks.iter().map(at).collect();
    timed_operations.sort_unstable();
    timed_operations.insert(0, at(&adder));
    timed_operations.extend(Some(taker).filter(|&taker| taker != NEVER).iter().map(at));
    timed_operations
}

/// Returns each element's latest possible deadline: it must be popped before an element below it is observed.
fn deadlines(contents: &Contents) -> Vec<u32> {
    let index = DeadlineIndex::of(contents);
    let deadline = |(each, element): (u32, &Element)| {
        let latest = |moments: Vec<u32>| moments.into_iter().max().unwrap_or(0);
        if element.taker == NEVER {
            index.after(contents, each).map(latest).min().unwrap_or(0)
        } else {
            0
        }
    };
    (0..).zip(&contents.elements).map(deadline).collect()
}

/// Returns the observations that set the deadlines in `deadlines`, for every moment at which a push can have happened.
fn evidence(contents: &Contents, deadlines: &[(u32, u32)]) -> Vec<u32> {
    let index = DeadlineIndex::of(contents);
    let moments = deadlines.iter().flat_map(|&(_, each)| index.after(contents, each)).flatten();
    moments.filter_map(|moment| contents.moments.ends.get(moment as usize).copied()).collect()
}

/// For an element pushed at each moment, the deadline set by a pop or peek below it, or by an empty result.
struct DeadlineIndex {
    taken: Vec<u32>,
    seen: Vec<u32>,
}

impl DeadlineIndex {
    fn of(contents: &Contents) -> Self {
        Self { taken: next_observation(contents, false), seen: next_observation(contents, true) }
    }

    /// Returns, for the push and each peek of `element`, the deadline that each moment of its window would imply.
    fn after<'a>(&'a self, contents: &'a Contents, element: u32) -> impl Iterator<Item = Vec<u32>> + 'a {
        let looks = contents.observations(element).map(|(_, window)| window);
        let last_look = looks.clone().last().map_or(0, |last| last.first); // until then, peeks may return it
        let next = move |moment: u32| if moment < last_look { &self.taken } else { &self.seen }[moment as usize];
        let added = contents.elements[element as usize].added;
        let of_push = (added.first..=added.last).map(|moment| self.seen[moment as usize]).collect();
        [of_push].into_iter().chain(looks.map(move |look| (look.first..=look.last).map(next).collect()))
    }
}

fn next_observation(contents: &Contents, looks: bool) -> Vec<u32> {
    let never = contents.moments.never();
    let empty_takes = contents.empty_takes.iter().map(|&each| (0, contents.moments.windows[each as usize]));
    let observations = (0..).zip(&contents.elements).flat_map(|(each, element)| {
        let observations = contents.observations(each).filter(move |&(observer, _)| looks || observer == element.taker);
        observations.map(|(_, window)| (element.added.last + 1, window))
    });
    let by_end = empty_takes.chain(observations).map(|(from, window)| (window.last as usize, (from, window.first)));
    let (by_end, starts) = counting_sort(by_end, never as usize);
    let (mut result, mut free) = (vec![never; never as usize], FreeMoments::new(never));
    for (last, range) in (0..).zip(starts.windows(2)) {
        for &(from, before) in &by_end[range[0] as usize..range[1] as usize] {
            free.take(from, before, |moment| result[moment as usize] = last);
        }
    }
    result
}
