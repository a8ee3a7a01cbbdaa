//! Inserts failed compare-and-set operations into a linearization of a register's other operations.
//!
//! A failed `cas` needs a gap in the order at which the register does not hold the expected value. If the register
//! holds that value throughout the operation, another write must fill the gap: an unobserved pending write, or a write
//! that can be moved there. This is a heuristic, so the history is left undecided if it fails.

use std::collections::HashSet;

use super::arrangement::Arrangement;
use super::register_ops::{observed_value, written_value, CAS, WRITE};
use super::{Operations, NEVER, NULL};
use crate::counting_sort::counting_sort;

/// The maximum number of orders of the other operations to try.
const ATTEMPTS_MAX: usize = 8;

/// Returns a linearization of `others` and all failed `CAS` operations, or None if one of them does not fit.
///
/// O(operations), plus sorting the failed operations.
pub fn insert_failed_cas(operations: &Operations, mut others: Arrangement) -> Option<Vec<u32>> {
    for _ in 0..ATTEMPTS_MAX {
        let stuck = match insert_into(operations, others.order()) {
            Ok(order) => return Some(order),
            Err(stuck) => stuck,
        };
        let span = |&each: &u32| (operations.began[each as usize], operations.ended[each as usize]);
        if !others.schedule.fill(&stuck.iter().map(span).collect::<Vec<_>>()) {
            return None;
        }
    }
    None
}

/// Inserts each failed `CAS` as early as possible. Fails with those that do not fit.
fn insert_into(operations: &Operations, order: Vec<u32>) -> Result<Vec<u32>, Vec<u32>> {
    let failed = find_failed_cas(operations);
    if failed.is_empty() {
        return Ok(order);
    }
    let gaps = Gaps::of(operations, &order);
    let mut by_end = failed.clone();
    by_end.sort_unstable_by_key(|&each| operations.ended[each as usize]);
    let (mut gap, mut ended, mut gap_min) = (vec![0; operations.len()], by_end.into_iter().peekable(), 0);
    let (mut unexplained, mut stuck) = (vec![], vec![]);
    for &each in &failed {
        let (began, latest) = (operations.began[each as usize], gaps.latest[operations.ended[each as usize] as usize]);
        while let Some(before) = ended.next_if(|&before| operations.ended[before as usize] < began) {
            gap_min = gap_min.max(gap[before as usize]);
        }
        let since = gap_min.max(gaps.earliest[began as usize]);
        let mut at = gaps.first_without(operations.first[each as usize], since);
        if at > latest {
            at = since;
            match gaps.last_with_same_value(since).filter(|&at| at <= latest) {
                None => stuck.push(each),
                Some(last) => {
                    at = last;
                    unexplained.push((at, operations.ended[each as usize], each));
                }
            }
        }
        gap[each as usize] = at;
    }
    unexplained.sort_unstable();
    let Some(writes) =
        assign_writes(&unexplained, unobserved_writes(operations, &order, &failed)).filter(|_| stuck.is_empty())
    else {
        return Err(if stuck.is_empty() { unexplained.into_iter().map(|(_, _, each)| each).collect() } else { stuck });
    };
    let number = |at: u32, within: usize| 4 * at as usize + within;
    let mut by_gap = vec![NEVER; if writes.is_empty() { 0 } else { order.len() + 1 }];
    writes.iter().for_each(|&(at, write)| by_gap[at as usize] = write);
    let failed = failed.into_iter().map(|each| {
        let at = gap[each as usize];
        let write = by_gap.get(at as usize).copied().unwrap_or(NEVER);
        let is_before = write == NEVER || operations.ended[each as usize] < operations.began[write as usize];
        (number(at, if is_before { 0 } else { 2 }), each)
    });
    let writes = writes.iter().map(|&(at, write)| (number(at, 1), write));
    let others = order.iter().enumerate().map(|(at, &each)| (number(at as u32, 3), each));
    Ok(counting_sort(failed.chain(writes).chain(others), 4 * order.len() + 3).0)
}

/// Returns the pending writes outside `order` whose value no failed `CAS` expected, in invocation order.
fn unobserved_writes<'a>(
    operations: &'a Operations,
    order: &[u32],
    failed: &[u32],
) -> impl Iterator<Item = (u32, u32)> + 'a {
    let mut is_seen = vec![false; operations.len()];
    order.iter().for_each(|&each| is_seen[each as usize] = true);
    let expected: HashSet<u32> = failed.iter().map(|&each| operations.first[each as usize]).collect();
    let is_free = move |&each: &usize| {
        operations.is_pending(each)
            && operations.kind[each] == WRITE
            && !is_seen[each]
            && !expected.contains(&operations.first[each])
    };
    (0..operations.len()).filter(is_free).map(|each| (each as u32, operations.began[each]))
}

/// Assigns to each gap a pending write that can precede its failed `CAS` operations; None if there are too few.
///
/// `unexplained` is sorted by gap, then by completion. Everything after such a gap completes later than they do.
fn assign_writes(
    unexplained: &[(u32, u32, u32)],
    mut unobserved_writes: impl Iterator<Item = (u32, u32)>,
) -> Option<Vec<(u32, u32)>> {
    let first_of_each = unexplained.chunk_by(|one, other| one.0 == other.0).map(|same| same[0]);
    let mut latest: Vec<(u32, u32)> = first_of_each.map(|(at, ended, _)| (ended, at)).collect();
    latest.sort_unstable();
    let write =
        |(latest, at)| unobserved_writes.next().filter(|&(_, began)| began < latest).map(|(write, _)| (at, write));
    latest.into_iter().map(write).collect()
}

/// Returns every `CAS` that returned false, in invocation order.
pub fn find_failed_cas(operations: &Operations) -> Vec<u32> {
    let has_failed = |&each: &u32| operations.kind[each as usize] == CAS && operations.result[each as usize] == 0;
    (0..operations.len() as u32).filter(has_failed).collect()
}

/// The gaps of an order: one before each operation and one at the end.
struct Gaps<'a> {
    operations: &'a Operations,
    order: &'a [u32],
    /// The register's value in each gap.
    values: Vec<u32>,
    /// For each gap, the next gap with a different value, or one past the last gap.
    change: Vec<u32>,
    /// For each real-time position, the first gap after all operations that had completed by then.
    earliest: Vec<u32>,
    /// For each real-time position, the last gap before all operations that began later.
    latest: Vec<u32>,
}

impl<'a> Gaps<'a> {
    fn of(operations: &'a Operations, order: &'a [u32]) -> Self {
        let (end, positions) = (order.len() as u32, operations.latest() as usize + 1);
        let (mut values, mut earliest, mut latest) = (vec![NULL], vec![0; positions], vec![end; positions]);
        for (at, &each) in (0..).zip(order) {
            values.push(written_value(operations, each as usize).unwrap_or(values[at as usize]));
            latest[operations.began[each as usize] as usize] = at;
            if !operations.is_pending(each as usize) {
                earliest[operations.ended[each as usize] as usize] = at + 1;
            }
        }
        for position in 1..positions {
            earliest[position] = earliest[position].max(earliest[position - 1]);
            latest[positions - 1 - position] = latest[positions - 1 - position].min(latest[positions - position]);
        }
        let mut change = vec![end + 1; values.len()];
        for at in (0..order.len()).rev() {
            change[at] = if values[at] == values[at + 1] { change[at + 1] } else { at as u32 + 1 };
        }
        Self { operations, order, values, change, earliest, latest }
    }

    /// Returns the last gap before the value at `since` changes, or None if the next write needs that value.
    fn last_with_same_value(&self, since: u32) -> Option<u32> {
        let gap = self.change[since as usize] - 1;
        let next = self.order.get(gap as usize);
        next.is_none_or(|&next| observed_value(self.operations, next as usize).is_none()).then_some(gap)
    }

    /// Returns the first gap, starting at `from`, in which the register does not hold `value`.
    fn first_without(&self, value: u32, from: u32) -> u32 {
        if self.values[from as usize] == value {
            self.change[from as usize]
        } else {
            from
        }
    }
}
