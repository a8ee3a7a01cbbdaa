//! The proof that an order is one. It shares nothing with the search but the model.

use super::{Model, Shard, NEVER};

/// Whether these operations, each with the state that it left, are every complete one once and no pending one twice, keep real
/// time, and are possible one after the other. O(operations).
pub fn follows<M: Model>(shard: &Shard, model: &mut M, start: u32, steps: &[(u32, u32)]) -> Result<bool, M::Fault> {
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
