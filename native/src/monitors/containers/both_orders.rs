//! Topological sort of the union of two interval orders.

use super::moments::Window;

/// Returns an order consistent with both lists of windows. O(items + moments).
///
/// Fails with [a, b] if a precedes b in the first interval order and b precedes a in the second.
pub fn merge_orders(orders: [&[Window]; 2]) -> Result<Vec<u32>, [u32; 2]> {
    let count = orders[0].len();
    let by_first = orders.map(|windows| sorted(windows, |window| window.first));
    let by_last = orders.map(|windows| sorted(windows, |window| window.last));
    let (mut free_in, mut is_done) = (vec![0u8; count], vec![false; count]);
    let (mut started, mut ended) = ([0; 2], [0; 2]);
    let mut order: Vec<u32> = Vec::with_capacity(count); // also the queue of items that are ready
    for done in 0..count {
        for side in 0..2 {
            while is_done[by_last[side][ended[side]] as usize] {
                ended[side] += 1;
            }
            let next_end = orders[side][by_last[side][ended[side]] as usize].last;
            while started[side] < count && orders[side][by_first[side][started[side]] as usize].first <= next_end {
                let each = by_first[side][started[side]];
                started[side] += 1;
                free_in[each as usize] += 1;
                order.extend((free_in[each as usize] == 2).then_some(each));
            }
        }
        match order.get(done) {
            Some(&each) => is_done[each as usize] = true,
            None => return Err([0, 1].map(|side| by_last[side][ended[side]])),
        }
    }
    Ok(order)
}

fn sorted(windows: &[Window], moment: fn(&Window) -> u32) -> Vec<u32> {
    let count = windows.iter().map(moment).max().map_or(0, |latest| latest as usize + 1);
    crate::counting_sort::counting_sort((0..).zip(windows).map(|(each, window)| (moment(window) as usize, each)), count)
        .0
}
