//! Places the takes and peeks that found a container empty, at moments when no element is certainly present.
//!
//! Each such moment splits the history: elements that can be removed by then are, and all others are added afterwards.

use super::{Conflict, Contents, FreeMoments};

/// Returns the earliest possible (moment, operation) for each operation that found the container empty.
pub fn empty_moments(contents: &Contents, free: &mut FreeMoments) -> Result<Vec<(u32, u32)>, Conflict> {
    if contents.empty_takes.is_empty() {
        return Ok(vec![]);
    }
    contents.elements.iter().for_each(|element| free.block(element.added.last, element.taken.first));
    let mut place = |&each: &u32| {
        let window = contents.moments.windows[each as usize];
        let moment = Some(free.next(window.first)).filter(|&moment| moment <= window.last);
        moment.map(|moment| (moment, each)).ok_or_else(|| Conflict::covered(contents, each, window, |_| true))
    };
    contents.empty_takes.iter().map(&mut place).collect()
}

pub struct EmptyTakes {
    /// The chosen empty moments in ascending order, and for each moment the number of them before it.
    moments: Vec<u32>,
    before: Vec<u32>,
    /// The (step, operation) of each operation that found the container empty.
    steps: Vec<(usize, u32)>,
}

impl EmptyTakes {
    /// O(elements + moments).
    pub fn of(contents: &Contents) -> Result<Self, Conflict> {
        let never = contents.moments.never();
        let chosen = empty_moments(contents, &mut FreeMoments::new(never))?;
        let mut before = vec![0; never as usize + 1];
        chosen.iter().for_each(|&(moment, _)| before[moment as usize + 1] = 1);
        let moments = (0..never).filter(|&moment| before[moment as usize + 1] == 1).collect();
        for moment in 1..before.len() {
            before[moment] += before[moment - 1];
        }
        let mut this = Self { moments, before, steps: vec![] };
        this.steps = chosen.into_iter().map(|(moment, each)| (this.step(this.part(moment), moment), each)).collect();
        Ok(this)
    }

    pub fn parts(&self) -> usize {
        self.moments.len() + 1
    }

    /// Returns the part of an element whose earliest removal is at moment `moment`.
    pub fn part(&self, moment: u32) -> u32 {
        self.before[moment as usize]
    }

    /// Returns the step of `moment` within `part`, or the part's first step if that is later. Parts share no step.
    pub fn step(&self, part: u32, moment: u32) -> usize {
        let began = if part == 0 { 0 } else { self.moments[part as usize - 1] };
        (moment.max(began) + part) as usize
    }

    /// Returns all operations ordered by step. Within a step, adds come first and empty results last.
    pub fn order(&self, adds: &[(usize, u32)], observations: &[(usize, u32)]) -> Vec<u32> {
        let steps = self.before.len() + self.moments.len();
        crate::counting_sort::counting_sort(adds.iter().chain(observations).chain(&self.steps).copied(), steps).0
    }
}
