//! The smallest part that is still refused.

/// Returns a minimal subset of `all` that is still refuted. Every superset of a refuted set must be refuted.
///
/// Tries contiguous halves first, because conflicting items are usually close together.
pub fn least<Thing: Clone>(mut all: Vec<Thing>, is_refused: impl Fn(&[Thing]) -> bool) -> Vec<Thing> {
    let half = |all: &[Thing], quarter: usize| all[all.len() * quarter / 4..][..all.len().div_ceil(2)].to_vec();
    while let Some(part) =
        (0..3).map(|quarter| half(&all, quarter)).find(|part| part.len() < all.len() && is_refused(part))
    {
        all = part;
    }
    let mut core = vec![];
    while !all.is_empty() && !is_refused(&core) {
        let with = |count: usize| [&core[..], &all[..count]].concat();
        let (mut too_few, mut enough) = (0, all.len());
        while too_few + 1 < enough {
            let count = (too_few + enough) / 2;
            *(if is_refused(&with(count)) { &mut enough } else { &mut too_few }) = count;
        }
        core.push(all[enough - 1].clone());
        all.truncate(enough - 1);
    }
    core
}
