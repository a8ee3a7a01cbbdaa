//! Orders the elements of a stack from the bottom up.

use std::ops::Range;

use rustc_hash::FxHashMap;

use super::{Contents, DepthTree, Element, Window, WindowTree};
use crate::monitors::NEVER;

/// The fields needed when an element's last operation gets its moment, stored together to cost one cache miss.
#[derive(Clone, Copy)]
struct Entry {
    /// The number of its operations that have no moment yet.
    unassigned: u32,
    /// It is certainly present strictly between these moments.
    after: u32,
    before: u32,
}

pub struct Pile {
    depth: DepthTree,
    /// (operation, element) pairs sorted by window start, followed by a second copy of each element's peeks.
    operations: Vec<(u32, u32)>,
    waiting: WindowTree,
    /// The ranges in `operations` of the sorted pairs and of each element's peeks.
    all: Range<usize>,
    looks: Vec<Range<u32>>,
    entries: Vec<Entry>,
    /// The moment at which each operation takes effect, or NEVER if it has none yet.
    pub moments: Vec<u32>,
    /// The moments at which each element is the only one present.
    alone: FxHashMap<u32, Vec<Window>>,
}

impl Pile {
    pub fn new(contents: &Contents, elements: &[u32]) -> Self {
        let mut operations = Vec::with_capacity(2 * elements.len());
        for &each in elements {
            let element = &contents.elements[each as usize];
            operations.push((element.added, element.adder, each));
            operations.extend(contents.observations(each).map(|(observer, window)| (window, observer, each)));
        }
        operations.sort_unstable_by_key(|&(window, operation, _)| u64::from(window.first) << 32 | u64::from(operation));
        let all = 0..operations.len();
        let mut looks = vec![0..0; contents.elements.len()];
        for &each in elements {
            let begin = operations.len();
            let count = contents.looks(each as usize).len();
            operations
                .extend(contents.observations(each).take(count).map(|(observer, window)| (window, observer, each)));
            looks[each as usize] = begin as u32..operations.len() as u32;
        }
        let waiting = WindowTree::new(operations.iter().map(|&(window, _, _)| window));
        let entries = |each: &Element| Entry { unassigned: 0, after: each.added.last, before: each.taken.first };
        let mut this = Self {
            depth: DepthTree::new(contents),
            operations: operations.into_iter().map(|(_, operation, element)| (operation, element)).collect(),
            waiting,
            all,
            looks,
            entries: contents.elements.iter().map(entries).collect(),
            moments: vec![NEVER; contents.moments.windows.len()],
            alone: FxHashMap::default(),
        };
        this.operations[this.all.clone()]
            .iter()
            .for_each(|&(_, element)| this.entries[element as usize].unassigned += 1);
        elements.iter().for_each(|&each| this.count(each, 1));
        this
    }

    /// Returns the elements bottom-up. Fails with the remaining elements if none of them can be at the bottom.
    ///
    /// Each element is followed directly by those on top of it, which keeps the work local and in the CPU cache.
    pub fn order(&mut self, elements: &[u32]) -> Result<Vec<u32>, Vec<u32>> {
        let (mut order, mut clear, mut ready) = (Vec::with_capacity(elements.len()), vec![], vec![]);
        while order.len() < elements.len() {
            clear.reverse();
            self.depth.take_clear(&mut clear);
            clear.drain(..).for_each(|stretch| self.assign(self.all.clone(), stretch, &mut ready));
            if ready.is_empty() {
                let Some((moment, element)) = self.depth.take_alone() else {
                    return Err(elements
                        .iter()
                        .copied()
                        .filter(|&each| self.entries[each as usize].unassigned > 0)
                        .collect());
                };
                let moment = Window { first: moment, last: moment };
                self.alone.entry(element).or_default().push(moment);
                let looks = &self.looks[element as usize];
                self.assign(looks.start as usize..looks.end as usize, moment, &mut ready);
            }
            if let Some(element) = ready.pop() {
                self.count(element, -1);
                clear.extend(self.alone.remove(&element).into_iter().flatten());
                order.push(element);
            }
        }
        Ok(order)
    }

    /// Assigns a moment in `stretch` to each operation in `among` that allows it. Adds finished elements to `ready`.
    fn assign(&mut self, mut among: Range<usize>, stretch: Window, ready: &mut Vec<u32>) {
        while let Some((index, moment)) = self.waiting.take(among.clone(), stretch) {
            among.start = index + 1;
            let (operation, element) = self.operations[index];
            if self.moments[operation as usize] == NEVER {
                self.moments[operation as usize] = moment;
                self.entries[element as usize].unassigned -= 1;
                ready.extend((self.entries[element as usize].unassigned == 0).then_some(element));
            }
        }
    }

    fn count(&mut self, element: u32, times: i32) {
        let Entry { after, before, .. } = self.entries[element as usize];
        self.depth.count(element, times, after, before);
    }
}
