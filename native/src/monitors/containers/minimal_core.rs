//! Shrinks a refuted set of items to a minimal one.

/// Returns a minimal subset of `all` that is still refuted. Every superset of a refuted set must be refuted.
///
/// Tries contiguous halves first, because conflicting items are usually close together.
pub fn minimal_core<Item: Clone>(mut all: Vec<Item>, is_refuted: impl Fn(&[Item]) -> bool) -> Vec<Item> {
    let half = |all: &[Item], quarter: usize| all[all.len() * quarter / 4..][..all.len().div_ceil(2)].to_vec();
    while let Some(part) =
        (0..3).map(|quarter| half(&all, quarter)).find(|part| part.len() < all.len() && is_refuted(part))
    {
        all = part;
    }
    let mut core = vec![];
    while !all.is_empty() && !is_refuted(&core) {
        let with = |count: usize| [&core[..], &all[..count]].concat();
        let (mut too_few, mut enough) = (0, all.len());
        while too_few + 1 < enough {
            let count = (too_few + enough) / 2;
            *(if is_refuted(&with(count)) { &mut enough } else { &mut too_few }) = count;
        }
        core.push(all[enough - 1].clone());
        all.truncate(enough - 1);
    }
    core
}
