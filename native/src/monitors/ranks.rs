//! Orders operations by a rank, such as a version, offset or ticket. Operations of equal rank commute.

use super::{Operations, NEVER};

/// A violation of real-time order: the first operation has the higher rank but completed before the second began.
pub struct Inversion(pub u32, pub u32);

/// Returns the operations by rank, then by invocation, or an inversion. O(operations + ranks).
///
/// Each rank is below `count`, or NEVER for an operation that took no effect.
pub fn order_by_rank(operations: &Operations, rank: &[u32], count: usize) -> Result<Vec<u32>, Inversion> {
    let ranked = || (0..operations.len()).filter(|&each| rank[each] != NEVER);
    let (order, starts) =
        crate::counting_sort::counting_sort(ranked().map(|each| (rank[each] as usize, each as u32)), count);
    let mut latest: Option<u32> = None; // the last-invoked operation of any lower rank
    for group in starts.windows(2) {
        let group = &order[group[0] as usize..group[1] as usize];
        let Some(&last) = group.last() else { continue };
        let first = *group.iter().min_by_key(|&&each| operations.ended[each as usize]).expect("not empty");
        if let Some(before) = latest.filter(|&each| operations.began[each as usize] > operations.ended[first as usize])
        {
            return Err(Inversion(first, before));
        }
        latest = latest.max(Some(last)); // indices are in invocation order
    }
    Ok(order)
}
