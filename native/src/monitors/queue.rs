//! Linearizability monitor for a FIFO queue.
//!
//! Two elements conflict if one was certainly enqueued first but the other was certainly at the front first. The
//! history is linearizable if no two elements conflict and every empty result fits. An element stays at the front from
//! its first observation to its last, so observations of other elements must fall before or after that interval.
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
    let row =
        merge_orders([&added, &fronts.windows]).map_err(|[first, second]| fronts.conflict(contents, first, second))?;
    let empty_takes = EmptyTakes::of(contents)?;
    Ok(linearize(contents, &empty_takes, &row))
}

/// The time at which each element is at the front.
struct Fronts {
    /// In half moments. An element that stays at the front gets the half moment after its first observation.
    windows: Vec<Window>,
    /// The element that is certainly at the front both before and after each moment.
    holder: Vec<u32>,
}

impl Fronts {
    fn of(contents: &Contents) -> Result<Self, Conflict> {
        let holder = holders(contents)?;
        let held = |moment: u32| holder.get(moment as usize).filter(|&&each| each != NEVER);
        let held = |moment: u32| held(moment).map(|&each| &contents.elements[each as usize]);
        let window = |element: &Element| {
            let (shown, gone) = (element.seen, element.taken.first);
            if shown < gone {
                return Window { first: 2 * shown + 1, last: 2 * shown + 1 };
            }
            let first = held(gone).map_or(gone, |other| other.taken.first);
            Window { first: 2 * first, last: 2 * held(shown).map_or(shown, |other| other.seen) }
        };
        let windows: Vec<Window> = contents.elements.iter().map(window).collect();
        match windows.iter().position(|window| window.first > window.last) {
            None => Ok(Self { windows, holder }),
            Some(each) => {
                let other = holder[contents.elements[each].seen as usize];
                Err(Conflict::between(contents, [each as u32, other]))
            }
        }
    }

    /// Returns the conflict of two elements, including the element at the front when `second` was observed.
    fn conflict(&self, contents: &Contents, first: u32, second: u32) -> Conflict {
        let between = self.holder[contents.elements[second as usize].seen as usize];
        Conflict::between(contents, [first, second].into_iter().chain(Some(between).filter(|&each| each != NEVER)))
    }
}

/// Returns the element at the front both before and after each moment. Fails if two elements would have to be.
fn holders(contents: &Contents) -> Result<Vec<u32>, Conflict> {
    let mut holder = vec![NEVER; contents.moments.never() as usize];
    for (each, element) in (0..).zip(&contents.elements) {
        if element.seen < element.taken.first {
            holder[element.seen as usize] = each; // only the start for now; extended below
        }
    }
    let mut current = NEVER;
    for (moment, here) in (0..).zip(&mut holder) {
        let is_over = current == NEVER || contents.elements[current as usize].taken.first <= moment;
        let next = std::mem::replace(here, if is_over { NEVER } else { current });
        if next != NEVER && !is_over {
            return Err(Conflict::between(contents, [current, next]));
        }
        current = if next == NEVER { current } else { next };
    }
    Ok(holder)
}

/// Returns the linearization in which the elements pass through the queue in the order of `row`.
fn linearize(contents: &Contents, empty_takes: &EmptyTakes, row: &[u32]) -> Vec<u32> {
    let parts = row.iter().map(|&each| (empty_takes.part(contents.elements[each as usize].taken.first) as usize, each));
    let (row, starts) = crate::counting_sort::counting_sort(parts, empty_takes.parts());
    let (mut back, mut front) = (0, 0); // the latest step at each end of the queue
    let (mut adds, mut observations) = (Vec::with_capacity(row.len()), Vec::with_capacity(row.len()));
    for (part, range) in (0..).zip(starts.windows(2)) {
        for &each in &row[range[0] as usize..range[1] as usize] {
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
    let due = |(each, element): (u32, &Element)| {
        let last_look = contents.observations(each).last().map(|(_, window)| window.first.max(element.seen));
        let in_front = last_look.map_or(contents.moments.never(), |moment| others.after(moment));
        later.after(element.added.last).min(in_front)
    };
    (0..).zip(&contents.elements).map(due).collect()
}
