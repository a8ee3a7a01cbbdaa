//! A counting sort.

/// Sorts (key, item) pairs stably by key, for keys below `count`. Returns the items, and the `count + 1` offsets that
/// delimit the groups. O(items + count).
pub fn counting_sort<T: Copy + Default>(
    items: impl Iterator<Item = (usize, T)> + Clone,
    count: usize,
) -> (Vec<T>, Vec<u32>) {
    let mut starts = vec![0u32; count + 2]; // shifted right by one until the items are placed
    items.clone().for_each(|(key, _)| starts[key + 2] += 1);
    for at in 2..count + 2 {
        starts[at] += starts[at - 1];
    }
    let mut sorted = vec![T::default(); starts[count + 1] as usize];
    items.for_each(|(key, item)| {
        let next = &mut starts[key + 1];
        sorted[*next as usize] = item;
        *next += 1;
    });
    starts.pop();
    (sorted, starts)
}
