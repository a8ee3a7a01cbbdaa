//! Virtual time, in nanoseconds of the node's monotonic clock.

use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

pub const NEVER: i64 = i64::MAX;
pub const MICROSECOND: i64 = 1_000;
pub const MILLISECOND: i64 = 1_000_000;
pub const SECOND: i64 = 1_000_000_000;
/// The initial value of the monotonic clock. It is not zero, because programs use zero to mean "long ago".
const UPTIME: i64 = 1_000 * SECOND;
/// CLOCK_REALTIME, with its coarse and alarm forms, and CLOCK_TAI.
const WALL_CLOCKS: [i32; 4] = [0, 5, 8, 11];

/// A `timespec` or a `timeval`: seconds and a fraction.
pub type Time = [i64; 2];

static NOW: AtomicI64 = AtomicI64::new(0);
static WALL_AHEAD: AtomicI64 = AtomicI64::new(0);

pub fn set(monotonic: i64, wall: i64) {
    NOW.fetch_max(monotonic, Relaxed);
    WALL_AHEAD.store(wall - monotonic, Relaxed);
}

pub fn now() -> i64 {
    NOW.load(Relaxed)
}

/// Reads a clock. Each reading takes a microsecond, so readings are distinct and a loop that polls the clock ends.
pub fn read(clock: i32) -> i64 {
    NOW.fetch_add(MICROSECOND, Relaxed) + if WALL_CLOCKS.contains(&clock) { WALL_AHEAD.load(Relaxed) } else { UPTIME }
}

pub fn after(duration: i64) -> i64 {
    now().saturating_add(duration)
}

/// Converts a `Time` whose fraction has this unit to nanoseconds. A null pointer means NEVER.
pub unsafe fn span(time: *const Time, unit: i64) -> i64 {
    time.as_ref().map_or(NEVER, |[seconds, parts]| seconds.saturating_mul(SECOND).saturating_add(parts * unit))
}

/// Converts an absolute time to virtual time. A condition variable's clock is unknown here, so it is inferred from the
/// value: the wall clock and the monotonic clock are decades apart.
pub unsafe fn deadline(time: *const Time) -> i64 {
    let ahead = WALL_AHEAD.load(Relaxed);
    match span(time, 1) {
        NEVER => NEVER,
        reading if reading > ahead / 2 => reading - ahead,
        reading => reading - UPTIME,
    }
}

pub unsafe fn write(time: *mut Time, nanoseconds: i64, unit: i64) -> i32 {
    if let Some(time) = time.as_mut() {
        *time = [nanoseconds / SECOND, nanoseconds % SECOND / unit];
    }
    0
}
