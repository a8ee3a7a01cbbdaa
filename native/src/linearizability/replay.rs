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
    let (mut unplaced, mut successors) = (vec![true; subhistory.signature.len()], Vec::new());
    let (mut state, mut latest_invocation) = (start, i64::MIN);
    for &(operation, next) in steps {
        let operation = operation as usize;
        successors.clear();
        model.step(state, subhistory.signature[operation], &mut successors)?;
        if !std::mem::take(&mut unplaced[operation])
            || subhistory.ended[operation] < latest_invocation
            || !successors.contains(&next)
        {
            return Ok(false);
        }
        (state, latest_invocation) = (next, latest_invocation.max(subhistory.began[operation]));
    }
    Ok(unplaced.iter().zip(&subhistory.ended).all(|(&is_unplaced, &ended)| !is_unplaced || ended == NEVER))
}
