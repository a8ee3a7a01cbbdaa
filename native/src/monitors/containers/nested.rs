//! Builds a linearization in which element lifetimes nest between marks that they must not cross.

use super::marks::Marks;
use super::{Contents, Element};
use crate::counting_sort::counting_sort;

/// A partial linearization, as a moment and a position within that moment for each operation.
pub struct NestedOrder {
    placed: Vec<(u32, i32, u32)>,
    /// The lowest and highest position used at each moment.
    ends: Vec<(i32, i32)>,
    /// The moments that later elements must not cross.
    marks: Marks,
}

impl NestedOrder {
    /// Starts with the operations that found the container empty, at moments when no element is certainly present.
    pub fn new(contents: &Contents, empty_takes: Vec<(u32, u32)>) -> Self {
        let moments = contents.moments.never() as usize + 1;
        let mut this = Self { placed: vec![], ends: vec![(0, 0); moments], marks: Marks::new(moments) };
        for (moment, each) in empty_takes {
            this.behind(moment, each);
            this.mark(moment);
        }
        this
    }

    /// Places an element's (moment, operation) pairs, given in order, between the two marks around its lifetime.
    pub fn place(&mut self, element: &Element, operations: &mut [(u32, u32)]) {
        let left = self.marks.before(element.taken.first).unwrap_or(0);
        let right = self.marks.from(element.taken.first);
        for (moment, _) in operations.iter_mut() {
            *moment = (*moment).max(left).min(right.unwrap_or(u32::MAX));
        }
        let before = operations.partition_point(|&(moment, _)| Some(moment) != right);
        operations[..before].iter().for_each(|&(moment, each)| self.behind(moment, each));
        for &(moment, each) in operations[before..].iter().rev() {
            self.ends[moment as usize].0 -= 1;
            self.placed.push((moment, self.ends[moment as usize].0, each));
        }
    }

    /// Forbids elements placed from now on to be added before `moment` and removed after it.
    pub fn mark(&mut self, moment: u32) {
        self.marks.insert(moment);
    }

    pub fn order(self) -> Vec<u32> {
        let placed = self.placed.iter().map(|&(moment, place, each)| (moment as usize, (place, each)));
        let (mut order, starts) = counting_sort(placed, self.ends.len());
        starts.windows(2).for_each(|moment| order[moment[0] as usize..moment[1] as usize].sort_unstable());
        order.into_iter().map(|(_, each)| each).collect()
    }

    fn behind(&mut self, moment: u32, each: u32) {
        self.ends[moment as usize].1 += 1;
        self.placed.push((moment, self.ends[moment as usize].1, each));
    }
}
