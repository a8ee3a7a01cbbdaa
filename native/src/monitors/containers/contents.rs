//! The lifetime of each element of a container, derived from the results.
//!
//! `ADD` inserts an element, `TAKE` removes one, and `LOOK` returns one without removing it. The last two return null
//! if the container is empty. Each element is added at most once, so a result identifies its add. An element has one
//! window for its insertion and one for its removal, and is certainly present strictly between the two.

use super::moments::{Moments, Window};
use crate::monitors::{Decision, Operations, NEVER, NULL};

pub const ADD: u8 = 0;
pub const TAKE: u8 = 1;
pub const LOOK: u8 = 2;

#[derive(Clone, Copy)]
pub struct Element {
    /// The operations that added and removed it. `taker` is NEVER if none is known.
    pub adder: u32,
    pub taker: u32,
    /// Its priority. A priority queue returns lower ranks first.
    pub rank: u32,
    pub added: Window,
    pub taken: Window,
    /// The moment by which a take or peek has certainly observed it.
    pub seen: u32,
}

pub struct Contents {
    pub moments: Moments,
    /// In the invocation order of their adds.
    pub elements: Vec<Element>,
    /// The index in `elements` for each value code.
    element_of: Vec<u32>,
    /// The peeks grouped by element, in invocation order. `starts` holds the offsets of the groups.
    looks: Vec<u32>,
    starts: Vec<u32>,
    /// The takes and peeks that found the container empty.
    pub empty_takes: Vec<u32>,
    /// The pending takes, each of which may have removed an element.
    pub pending_takes: Vec<u32>,
}

impl Contents {
    /// Groups the operations by element. Fails with a decision if an element is duplicated or has conflicting results.
    pub fn of(operations: &Operations) -> Result<Self, Decision> {
        let moments = Moments::of(operations);
        let (mut elements, element_of) = added(operations, &moments)?;
        let (mut looks, mut empty_takes, mut pending_takes) = (vec![], vec![], vec![]);
        for each in (0..operations.len()).filter(|&each| operations.kind[each] != ADD) {
            let (number, result) = (each as u32, operations.result[each]);
            if operations.is_pending(each) {
                pending_takes.extend((operations.kind[each] == TAKE).then_some(number));
            } else if result == NULL {
                empty_takes.push(number);
            } else {
                let element = element_of.get(result as usize).filter(|&&element| element != NEVER);
                let &element = element.ok_or_else(|| Decision::Core(vec![number]))?;
                if operations.kind[each] == LOOK {
                    looks.push((element as usize, number));
                } else {
                    elements[element as usize].set_taker(number, moments.windows[each])?;
                }
            }
        }
        let (looks, starts) = crate::counting_sort::counting_sort(looks.iter().copied(), elements.len());
        let mut this = Self { moments, elements, element_of, looks, starts, empty_takes, pending_takes };
        for element in 0..this.elements.len() {
            this.take(element, this.elements[element].taker, this.elements[element].taken);
            this.contradiction(element).map_or(Ok(()), Err)?;
        }
        Ok(this)
    }

    pub fn looks(&self, element: usize) -> &[u32] {
        &self.looks[self.starts[element] as usize..self.starts[element + 1] as usize]
    }

    /// Records an element's removal, and narrows its windows: it is added before and removed after every peek.
    pub fn take(&mut self, element: usize, taker: u32, taken: Window) {
        let window = |&look: &u32| self.moments.windows[look as usize];
        let (looks, this) = (self.looks(element), self.elements[element]);
        let seen = looks.iter().map(|look| window(look).last).min().map_or(taken.last, |seen| seen.min(taken.last));
        let last_look = looks.last().map_or(0, |look| window(look).first);
        self.elements[element] = Element {
            taker,
            added: Window { first: this.added.first, last: this.added.last.min(seen) },
            taken: Window { first: taken.first.max(last_look).max(this.added.first), last: taken.last },
            seen,
            ..this
        };
    }

    /// Returns a core if an element was observed before its insertion or after its removal.
    fn contradiction(&self, element: usize) -> Option<Decision> {
        let Element { adder, taker, added, taken, seen, .. } = self.elements[element];
        if taken.first > taken.last {
            let last = self.looks(element).last().copied();
            return Some(Decision::core([adder, taker].into_iter().chain(last).collect()));
        }
        (seen < added.first).then(|| Decision::core(vec![adder, self.moments.ends[seen as usize]]))
    }

    pub fn operations_on(&self, element: u32) -> impl Iterator<Item = u32> + '_ {
        [self.elements[element as usize].adder]
            .into_iter()
            .chain(self.observations(element).map(|(observer, _)| observer))
    }

    /// Returns an element's peeks and then its take, each with the window in which it can observe the element.
    pub fn observations(&self, element: u32) -> impl Iterator<Item = (u32, Window)> + Clone + '_ {
        let Element { taker, added, taken, .. } = self.elements[element as usize];
        let window = move |&look: &u32| {
            let Window { first, last } = self.moments.windows[look as usize];
            (look, Window { first: first.max(added.first), last: last.min(taken.last) })
        };
        let take = Some((taker, taken)).filter(|&(taker, _)| taker != NEVER);
        self.looks(element as usize).iter().map(window).chain(take)
    }

    /// Returns the index of the element that an operation adds or returns, if any.
    pub fn element(&self, operations: &Operations, operation: u32) -> Option<u32> {
        let each = operation as usize;
        let code = if operations.kind[each] == ADD { operations.first[each] } else { operations.result[each] };
        self.element_of.get(code as usize).copied().filter(|&element| element != NEVER)
    }
}

impl Element {
    fn set_taker(&mut self, taker: u32, taken: Window) -> Result<(), Decision> {
        if self.taker != NEVER {
            return Err(Decision::core(vec![self.adder, self.taker, taker]));
        }
        (self.taker, self.taken) = (taker, taken);
        Ok(())
    }
}

/// Returns the added elements, and the index of each by value code.
fn added(operations: &Operations, moments: &Moments) -> Result<(Vec<Element>, Vec<u32>), Decision> {
    let adders = || (0..operations.len()).filter(|&each| operations.kind[each] == ADD);
    let codes = adders().map(|each| operations.first[each] as usize + 1).max().unwrap_or(0);
    let (mut elements, mut element_of) = (vec![], vec![NEVER; codes]);
    let never = Window { first: moments.never(), last: moments.never() };
    for each in adders() {
        let (adder, value) = (each as u32, operations.first[each]);
        if !operations.is_pending(each) && operations.result[each] != NULL {
            return Err(Decision::Core(vec![adder]));
        }
        if value == NULL || element_of[value as usize] != NEVER {
            return Err(Decision::Undecided);
        }
        element_of[value as usize] = elements.len() as u32;
        let added = moments.windows[each];
        elements.push(Element {
            adder,
            taker: NEVER,
            rank: operations.second[each],
            added,
            taken: never,
            seen: never.last,
        });
    }
    Ok((elements, element_of))
}
