//! Validates a linearization by replay. It shares only the model with the search.

use super::{Model, Shard, NEVER};

/// Returns whether the (operation, next state) pairs contain each completed operation once and each pending one at most
/// once, respect real time, and are accepted by the model. O(operations).
pub fn is_valid_order<M: Model>(
    shard: &Shard,
    model: &mut M,
    start: u32,
    steps: &[(u32, u32)],
) -> Result<bool, M::Error> {
    let (mut left, mut after) = (vec![true; shard.form.len()], Vec::new());
    let (mut state, mut latest) = (start, i64::MIN);
    for &(each, next) in steps {
        let each = each as usize;
        after.clear();
        model.step(state, shard.form[each], &mut after)?;
        if !std::mem::take(&mut left[each]) || shard.ended[each] < latest || !after.contains(&next) {
            return Ok(false);
        }
        (state, latest) = (next, latest.max(shard.began[each]));
    }
    Ok(left.iter().zip(&shard.ended).all(|(&is_left, &ended)| !is_left || ended == NEVER))
}
