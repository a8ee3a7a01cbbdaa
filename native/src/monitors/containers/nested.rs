//! An order in which elements come and go between operations on others that they must not cross.

use super::marks::Marks;
use super::{Contents, Element};
use crate::parted::parted;

/// Operations with their moments, and their places at these.
pub struct Nested {
    placed: Vec<(u32, i32, u32)>,
    /// The places at each moment that are taken: before and behind what was there first.
    ends: Vec<(i32, i32)>,
    /// The moments that elements must not cross any more.
    marks: Marks,
}

impl Nested {
    /// Begins with the operations that found nothing, at moments of which no element is certainly inside.
    pub fn new(contents: &Contents, vain: Vec<(u32, u32)>) -> Self {
        let moments = contents.moments.never() as usize + 1;
        let mut this = Self { placed: vec![], ends: vec![(0, 0); moments], marks: Marks::new(moments) };
        for (moment, each) in vain {
            this.behind(moment, each);
            this.mark(moment);
        }
        this
    }

    /// Places the operations on an element, which are given as they follow each other, between the marks where it came and went.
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

    /// From now on no element comes before this moment and goes after it.
    pub fn mark(&mut self, moment: u32) {
        self.marks.insert(moment);
    }

    pub fn order(self) -> Vec<u32> {
        let placed = self.placed.iter().map(|&(moment, place, each)| (moment as usize, (place, each)));
        let (mut order, starts) = parted(placed, self.ends.len());
        starts.windows(2).for_each(|moment| order[moment[0] as usize..moment[1] as usize].sort_unstable());
        order.into_iter().map(|(_, each)| each).collect()
    }

    fn behind(&mut self, moment: u32, each: u32) {
        self.ends[moment as usize].1 += 1;
        self.placed.push((moment, self.ends[moment as usize].1, each));
    }
}
