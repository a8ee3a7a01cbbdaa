//! An index of future operations.

use super::NEVER;
use crate::counting_sort::counting_sort;

/// Grouped time intervals, for finding the next invocation and the next completion in a group.
pub struct Upcoming {
    spans: Vec<(u32, u32)>,
    starts: Vec<u32>,
}

impl Upcoming {
    /// Builds the index. The intervals must be sorted by invocation time.
    pub fn new(spans: impl Iterator<Item = (usize, (u32, u32))> + Clone, groups: usize) -> Self {
        let (mut spans, starts) = counting_sort(spans, groups);
        for group in starts.windows(2) {
            for at in (group[0] as usize + 1..group[1] as usize).rev() {
                spans[at - 1].1 = spans[at - 1].1.min(spans[at].1);
            }
        }
        Self { spans, starts }
    }

    /// Returns the earliest invocation and completion among the intervals that start after `now`, or NEVER for both.
    pub fn after(&self, group: u32, now: u32) -> (u32, u32) {
        let spans = &self.spans[self.starts[group as usize] as usize..self.starts[group as usize + 1] as usize];
        spans.get(spans.partition_point(|span| span.0 < now)).copied().unwrap_or((NEVER, NEVER))
    }
}
