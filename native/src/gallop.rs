//! Galloping (exponential) search.

/// Returns the partition point of `is_before` in `0..count`, starting at `guess`. O(log d) if the guess is off by d.
pub fn gallop(count: usize, guess: usize, is_before: impl Fn(usize) -> bool) -> usize {
    let (mut low, mut high, mut step) = (guess, guess, 1);
    while high < count && is_before(high) {
        low = high + 1;
        high = (low + step).min(count);
        step *= 2;
    }
    while low > 0 && !is_before(low - 1) {
        high = low - 1;
        low = high.saturating_sub(step);
        step *= 2;
    }
    while low < high {
        let middle = usize::midpoint(low, high);
        if is_before(middle) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    low
}

/// Returns the first index in `0..count` at which `is_after` holds. Fast if that is near the end.
pub fn from_the_end(count: usize, is_after: impl Fn(usize) -> bool) -> usize {
    gallop(count, count, |at| !is_after(at))
}
