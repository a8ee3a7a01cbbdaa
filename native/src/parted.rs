//! A counting sort.

/// Sorts (key, item) pairs stably by key, for keys below `count`. Returns the items, and the `count + 1` offsets that
/// delimit the groups. O(items + count).
pub fn parted<Thing: Copy + Default>(
    things: impl Iterator<Item = (usize, Thing)> + Clone,
    count: usize,
) -> (Vec<Thing>, Vec<u32>) {
    let mut starts = vec![0u32; count + 2]; // shifted right by one until the items are placed
    things.clone().for_each(|(number, _)| starts[number + 2] += 1);
    for at in 2..count + 2 {
        starts[at] += starts[at - 1];
    }
    let mut found = vec![Thing::default(); starts[count + 1] as usize];
    things.for_each(|(number, thing)| {
        let next = &mut starts[number + 1];
        found[*next as usize] = thing;
        *next += 1;
    });
    starts.pop();
    (found, starts)
}
