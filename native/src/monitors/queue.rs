//! Linearizability monitor for a FIFO queue. `containers::moments` defines moments and windows.
//!
//! Two elements conflict if one was certainly enqueued first but the other was certainly at the front (the head of the
//! queue) first. The history is linearizable if no two elements conflict and every empty result fits. An element stays
//! at the front from its first observation to its last, so observations of other elements must fall before or after
//! that interval.
//!
//! Precondition: each element is added at most once.
//!
//! Cost: O(n log n) for n operations.

use std::collections::VecDeque;

use super::containers::contents::{ADD, TAKE};
use super::containers::{self, merge_orders, Conflict, Contents, Discipline, EarliestEnd, Element, EmptyTakes, Window};
use super::{Decision, Object, Operations, NEVER, NULL};

const QUEUE: Discipline = Discipline { order, deadlines, evidence: containers::completing_operations };

/// The sequential model.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Queue(VecDeque<u32>);

impl Object for Queue {
    fn apply(&mut self, kind: u8, element: u32, _: u32) -> Option<u32> {
        match kind {
            ADD => self.0.push_back(element),
            TAKE => return Some(self.0.pop_front().unwrap_or(NULL)),
            _ => return Some(self.0.front().copied().unwrap_or(NULL)),
        }
        Some(NULL)
    }
}

pub fn decide(operations: &Operations) -> Decision {
    containers::decide(&QUEUE, operations)
}

fn order(contents: &Contents) -> Result<Vec<u32>, Conflict> {
    let fronts = Fronts::of(contents)?;
    let added: Vec<Window> = contents.elements.iter().map(|element| element.added).collect();
    let fifo_order =
        merge_orders([&added, &fronts.windows]).map_err(|[first, second]| fronts.conflict(contents, first, second))?;
    let empty_takes = EmptyTakes::of(contents)?;
    Ok(linearize(contents, &empty_takes, &fifo_order))
}

/// The time at which each element is at the front.
struct Fronts {
    /// In half moments. An element that stays at the front gets the half moment after its first observation.
    windows: Vec<Window>,
    /// The element that is certainly at the front both before and after each moment.
    front_at: Vec<u32>,
}

impl Fronts {
    fn of(contents: &Contents) -> Result<Self, Conflict> {
        let front_at = front_elements(contents)?;
        let front_element = |moment: u32| front_at.get(moment as usize).filter(|&&each| each != NEVER);
        let front_element = |moment: u32| front_element(moment).map(|&each| &contents.elements[each as usize]);
        let window = |element: &Element| {
            let (observed_by, earliest_removal) = (element.seen, element.taken.first);
            if observed_by < earliest_removal {
                return Window { first: 2 * observed_by + 1, last: 2 * observed_by + 1 };
            }
            let first = front_element(earliest_removal).map_or(earliest_removal, |other| other.taken.first);
            Window { first: 2 * first, last: 2 * front_element(observed_by).map_or(observed_by, |other| other.seen) }
        };
        let windows: Vec<Window> = contents.elements.iter().map(window).collect();
        match windows.iter().position(|window| window.first > window.last) {
            None => Ok(Self { windows, front_at }),
            Some(each) => {
                let other = front_at[contents.elements[each].seen as usize];
                Err(Conflict::between(contents, [each as u32, other]))
            }
        }
    }

    /// Returns the conflict of two elements, including the element at the front when `second` was observed.
    fn conflict(&self, contents: &Contents, first: u32, second: u32) -> Conflict {
        let between = self.front_at[contents.elements[second as usize].seen as usize];
        Conflict::between(contents, [first, second].into_iter().chain(Some(between).filter(|&each| each != NEVER)))
    }
}

/// Returns the element at the front both before and after each moment. Fails if two elements would have to be.
fn front_elements(contents: &Contents) -> Result<Vec<u32>, Conflict> {
    let mut front_at = vec![NEVER; contents.moments.never() as usize];
    for (each, element) in (0..).zip(&contents.elements) {
        if element.seen < element.taken.first {
            front_at[element.seen as usize] = each; // only the start for now; extended below
        }
    }
    let mut current = NEVER;
    for (moment, here) in (0..).zip(&mut front_at) {
        let has_left = current == NEVER || contents.elements[current as usize].taken.first <= moment;
        let next = std::mem::replace(here, if has_left { NEVER } else { current });
        if next != NEVER && !has_left {
            return Err(Conflict::between(contents, [current, next]));
        }
        current = if next == NEVER { current } else { next };
    }
    Ok(front_at)
}

/// Returns the linearization in which the elements pass through the queue in the order of `fifo_order`.
fn linearize(contents: &Contents, empty_takes: &EmptyTakes, fifo_order: &[u32]) -> Vec<u32> {
    let parts =
        fifo_order.iter().map(|&each| (empty_takes.part(contents.elements[each as usize].taken.first) as usize, each));
    let (fifo_order, starts) = crate::counting_sort::counting_sort(parts, empty_takes.parts());
    let (mut back, mut front) = (0, 0); // the latest step at each end of the queue
    let (mut adds, mut observations) = (Vec::with_capacity(fifo_order.len()), Vec::with_capacity(fifo_order.len()));
    for (part, range) in (0..).zip(starts.windows(2)) {
        for &each in &fifo_order[range[0] as usize..range[1] as usize] {
            let element = &contents.elements[each as usize];
            back = empty_takes.step(part, element.added.first).max(back);
            adds.push((back, element.adder));
            for (observer, window) in contents.observations(each) {
                front = empty_takes.step(part, window.first).max(front);
                observations.push((front, observer));
            }
        }
    }
    empty_takes.order(&adds, &observations)
}

/// Returns each element's deadline: before a later element is observed, or any other after it reached the front.
fn deadlines(contents: &Contents) -> Vec<u32> {
    let (mut later, mut others) = (EarliestEnd::of(contents), EarliestEnd::of(contents));
    for (each, element) in (0..).zip(&contents.elements) {
        later.add(element.added.first, element.seen);
        contents.observations(each).for_each(|(_, window)| others.add(window.first, window.last));
    }
    let deadline = |(each, element): (u32, &Element)| {
        let last_look = contents.observations(each).last().map(|(_, window)| window.first.max(element.seen));
        let in_front = last_look.map_or(contents.moments.never(), |moment| others.after(moment));
        later.after(element.added.last).min(in_front)
    };
    (0..).zip(&contents.elements).map(deadline).collect()
}
