//! Counts the elements that are certainly present at each moment, as elements are removed one by one.

use super::{Contents, Window};

/// The depth given to a moment that was already taken, larger than any real depth.
const TAKEN: i32 = i32::MAX / 2;

/// A segment tree over moments. Node n has the children 2n and 2n + 1, and the second half are the leaves.
pub struct DepthTree(Vec<Node>);

#[derive(Clone, Copy, Default)]
struct Node {
    /// The minimum depth below this node, ignoring its ancestors.
    minimum: i32,
    /// What this node adds to its whole range: to the depth, and to the sum of element indices.
    delta: i32,
    sum: u32,
}

impl DepthTree {
    pub fn new(contents: &Contents) -> Self {
        let nodes = 2 * (contents.moments.never() as usize).next_power_of_two();
        Self(vec![Node::default(); nodes])
    }

    /// Adds an element (`times` is 1) or removes it (-1) at all moments strictly between `after` and `before`.
    pub fn count(&mut self, element: u32, times: i32, after: u32, before: u32) {
        let moments = self.0.len() / 2;
        let (mut left, mut right) = (moments + after as usize + 1, moments + before as usize);
        if left >= right {
            return;
        }
        let mut ends = [left, right - 1];
        while left < right {
            if left % 2 == 1 {
                self.add(left, element, times);
                left += 1;
            }
            if right % 2 == 1 {
                right -= 1;
                self.add(right, element, times);
            }
            (left, right) = (left / 2, right / 2);
        }
        while ends[0] != ends[1] {
            ends = ends.map(|node| node / 2);
            ends.into_iter().for_each(|node| self.recompute(node));
        }
        self.update_ancestors(ends[0]);
    }

    /// Takes all moments of depth 0, and appends them to `clear` as ascending windows.
    pub fn take_clear(&mut self, clear: &mut Vec<Window>) {
        self.clear_below(1, clear);
    }

    /// A node's contribution is never negative, so the ancestors of a moment of depth 0 contribute nothing.
    fn clear_below(&mut self, node: usize, clear: &mut Vec<Window>) {
        if self.0[node].minimum != 0 {
            return;
        }
        let Some(moment) = node.checked_sub(self.0.len() / 2).map(|moment| moment as u32) else {
            self.clear_below(2 * node, clear);
            self.clear_below(2 * node + 1, clear);
            return self.recompute(node);
        };
        self.0[node].minimum = TAKEN;
        match clear.last_mut() {
            Some(stretch) if stretch.last + 1 == moment => stretch.last = moment,
            _ => clear.push(Window { first: moment, last: moment }),
        }
    }

    /// Takes the first moment of depth 1, and returns it with its element. No moment of depth 0 may be left.
    pub fn take_alone(&mut self) -> Option<(u32, u32)> {
        if self.0[1].minimum != 1 {
            return None;
        }
        let (mut node, moments) = (1, self.0.len() / 2);
        let mut sum = self.0[node].sum;
        while node < moments {
            let is_left = self.0[2 * node].minimum + self.0[node].delta == self.0[node].minimum;
            node = 2 * node + usize::from(!is_left);
            sum = sum.wrapping_add(self.0[node].sum);
        }
        self.0[node].minimum = TAKEN;
        self.update_ancestors(node);
        Some(((node - moments) as u32, sum))
    }

    fn add(&mut self, node: usize, element: u32, times: i32) {
        let node = &mut self.0[node];
        node.minimum += times;
        node.delta += times;
        node.sum = node.sum.wrapping_add(element.wrapping_mul(times as u32));
    }

    fn update_ancestors(&mut self, mut node: usize) {
        while node > 1 {
            node /= 2;
            let before = self.0[node].minimum;
            self.recompute(node);
            if self.0[node].minimum == before {
                break;
            }
        }
    }

    fn recompute(&mut self, node: usize) {
        self.0[node].minimum = self.0[2 * node].minimum.min(self.0[2 * node + 1].minimum) + self.0[node].delta;
    }
}
