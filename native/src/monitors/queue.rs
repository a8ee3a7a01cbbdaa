//! First in, first out.
//!
//! Two elements contradict each other if one had certainly come before the other, and the other was certainly in front before
//! it. Where no two do, there is an order. Whatever shows an element finds it in front, so between its first and its last
//! showing no other one can be there; all that others show then happened before that, or after.

use std::collections::VecDeque;

use super::containers::contents::{ADD, TAKE};
use super::containers::{self, in_both, Clash, Contents, Element, Kind, Soonest, Vain, Window};
use super::{Decision, Object, Operations, NEVER, NULL};

const QUEUE: Kind = Kind { order, due, because: containers::of_one };

/// The sequential model.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Queue(VecDeque<u32>);

impl Object for Queue {
    fn answer(&mut self, deed: u8, element: u32, _: u32) -> Option<u32> {
        match deed {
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

fn order(contents: &Contents) -> Result<Vec<u32>, Clash> {
    let fronts = Fronts::of(contents)?;
    let added: Vec<Window> = contents.elements.iter().map(|element| element.added).collect();
    let row = in_both([&added, &fronts.windows]).map_err(|[first, second]| fronts.clash(contents, first, second))?;
    let vain = Vain::of(contents)?;
    Ok(told(contents, &vain, &row))
}

/// The time at which each element is at the front.
struct Fronts {
    /// In half moments. An element that stays at the front gets the half moment after its first observation.
    windows: Vec<Window>,
    /// The element that is certainly at the front both before and after each moment.
    holder: Vec<u32>,
}

impl Fronts {
    fn of(contents: &Contents) -> Result<Self, Clash> {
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
                Err(Clash::between(contents, [each as u32, other]))
            }
        }
    }

    /// Returns the conflict of two elements, including the element at the front when `second` was observed.
    fn clash(&self, contents: &Contents, first: u32, second: u32) -> Clash {
        let between = self.holder[contents.elements[second as usize].seen as usize];
        Clash::between(contents, [first, second].into_iter().chain(Some(between).filter(|&each| each != NEVER)))
    }
}

/// Returns the element at the front both before and after each moment. Fails if two elements would have to be.
fn holders(contents: &Contents) -> Result<Vec<u32>, Clash> {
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
            return Err(Clash::between(contents, [current, next]));
        }
        current = if next == NEVER { current } else { next };
    }
    Ok(holder)
}

/// Returns the linearization in which the elements pass through the queue in the order of `row`.
fn told(contents: &Contents, vain: &Vain, row: &[u32]) -> Vec<u32> {
    let parts = row.iter().map(|&each| (vain.part(contents.elements[each as usize].taken.first) as usize, each));
    let (row, starts) = crate::parted::parted(parts, vain.parts());
    let (mut back, mut front) = (0, 0); // the latest step at each end of the queue
    let (mut adds, mut shows) = (Vec::with_capacity(row.len()), Vec::with_capacity(row.len()));
    for (part, range) in (0..).zip(starts.windows(2)) {
        for &each in &row[range[0] as usize..range[1] as usize] {
            let element = &contents.elements[each as usize];
            back = vain.step(part, element.added.first).max(back);
            adds.push((back, element.adder));
            for (show, window) in contents.shows(each) {
                front = vain.step(part, window.first).max(front);
                shows.push((front, show));
            }
        }
    }
    vain.row(&adds, &shows)
}

/// Returns each element's deadline: before a later element is observed, or any other after it reached the front.
fn due(contents: &Contents) -> Vec<u32> {
    let (mut later, mut others) = (Soonest::of(contents), Soonest::of(contents));
    for (each, element) in (0..).zip(&contents.elements) {
        later.note(element.added.first, element.seen);
        contents.shows(each).for_each(|(_, window)| others.note(window.first, window.last));
    }
    let due = |(each, element): (u32, &Element)| {
        let last_look = contents.shows(each).last().map(|(_, window)| window.first.max(element.seen));
        let in_front = last_look.map_or(contents.moments.never(), |moment| others.after(moment));
        later.after(element.added.last).min(in_front)
    };
    (0..).zip(&contents.elements).map(due).collect()
}
