//! Validates a linearization by replay. It shares only the model with the search.

use super::{Model, Subhistory, NEVER};

/// Returns whether the (operation, next state) pairs contain each completed operation once and each pending one at most
/// once, respect real time, and are accepted by the model. O(operations).
pub fn is_valid_order<M: Model>(
    subhistory: &Subhistory,
    model: &mut M,
    start: u32,
    steps: &[(u32, u32)],
) -> Result<bool, M::Error> {
    let (mut left, mut after) = (vec![true; subhistory.signature.len()], Vec::new());
    let (mut state, mut latest) = (start, i64::MIN);
    for &(each, next) in steps {
        let each = each as usize;
        after.clear();
        model.step(state, subhistory.signature[each], &mut after)?;
        if !std::mem::take(&mut left[each]) || subhistory.ended[each] < latest || !after.contains(&next) {
            return Ok(false);
        }
        (state, latest) = (next, latest.max(subhistory.began[each]));
    }
    Ok(left.iter().zip(&subhistory.ended).all(|(&is_left, &ended)| !is_left || ended == NEVER))
}
