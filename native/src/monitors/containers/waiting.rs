//! Finds and removes windows that contain a given moment.

use std::ops::Range;

use super::Window;

/// A segment tree over windows. Node n has the children 2n and 2n + 1, and the second half are the leaves.
pub struct WindowTree {
    first: Vec<u32>,
    /// One more than the latest end below each node, or 0 if no window is left.
    last: Vec<u32>,
}

impl WindowTree {
    pub fn new(windows: impl ExactSizeIterator<Item = Window> + Clone) -> Self {
        let size = windows.len().next_power_of_two();
        let mut last = vec![0; 2 * size];
        windows.clone().zip(&mut last[size..]).for_each(|(window, last)| *last = window.last + 1);
        for node in (1..size).rev() {
            last[node] = last[2 * node].max(last[2 * node + 1]);
        }
        Self { first: windows.map(|window| window.first).collect(), last }
    }

    /// Removes the first window in `among` that intersects `stretch`, and returns it with their first common moment.
    /// The range must be sorted by start.
    pub fn take(&mut self, among: Range<usize>, stretch: Window) -> Option<(usize, u32)> {
        if among.is_empty() {
            return None;
        }
        let (size, moment) = (self.last.len() / 2, stretch.first);
        let mut node = size + among.start;
        while self.last[node] <= moment {
            node >>= node.trailing_ones(); // climb until there is a right sibling
            if node == 0 {
                return None;
            }
            node += 1;
        }
        while node < size {
            node = 2 * node + usize::from(self.last[2 * node] <= moment);
        }
        let index = node - size;
        if index >= among.end || self.first[index] > stretch.last {
            return None;
        }
        self.last[node] = 0;
        while node > 1 {
            node /= 2;
            let last = self.last[2 * node].max(self.last[2 * node + 1]);
            if std::mem::replace(&mut self.last[node], last) == last {
                break;
            }
        }
        Some((index, self.first[index].max(moment)))
    }
}
