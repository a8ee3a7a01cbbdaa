//! Clocks and sleep. Times are nanoseconds of the node's monotonic clock.

use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use crate::libc::Pointer;
use crate::{scheduler, simulator};

pub const NEVER: i64 = i64::MAX;
pub const MICROSECOND: i64 = 1_000;
pub const MILLISECOND: i64 = 1_000_000;
const SECOND: i64 = 1_000_000_000;
/// What the monotonic clock shows at first: programs take zero for long ago.
const UPTIME: i64 = 1_000 * SECOND;
/// CLOCK_REALTIME, with its coarse and alarm forms, and CLOCK_TAI.
const WALL_CLOCKS: [i32; 4] = [0, 5, 8, 11];

/// A `timespec` or a `timeval`: seconds, and parts of one.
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

/// A reading takes a microsecond: no two are equal, and a loop that watches the clock ends.
fn read(clock: i32) -> i64 {
    NOW.fetch_add(MICROSECOND, Relaxed) + if WALL_CLOCKS.contains(&clock) { WALL_AHEAD.load(Relaxed) } else { UPTIME }
}

pub fn after(duration: i64) -> i64 {
    now().saturating_add(duration)
}

/// The nanoseconds of a time whose parts have this unit; no time means for ever.
pub unsafe fn span(time: *const Time, unit: i64) -> i64 {
    time.as_ref().map_or(NEVER, |[seconds, parts]| seconds.saturating_mul(SECOND).saturating_add(parts * unit))
}

/// When a clock shows this. A condition variable does not tell which clock it has, but they are decades apart.
pub unsafe fn deadline(time: *const Time) -> i64 {
    let ahead = WALL_AHEAD.load(Relaxed);
    match span(time, 1) {
        NEVER => NEVER,
        shown if shown > ahead / 2 => shown - ahead,
        shown => shown - UPTIME,
    }
}

pub unsafe fn write(time: *mut Time, nanoseconds: i64, unit: i64) -> i32 {
    if let Some(time) = time.as_mut() {
        *time = [nanoseconds / SECOND, nanoseconds % SECOND / unit];
    }
    0
}

unsafe fn sleep_until(until: i64) -> i32 {
    scheduler::wait(0, &mut [], until);
    0
}

/// Virtual time would run past a timer of the kernel, so the simulator has to know of it.
unsafe fn confess(is_set: bool) {
    if is_set {
        scheduler::aside(|| simulator::rest(simulator::UNGOVERNED));
    }
}

replace! {
    fn clock_gettime(clock: i32, shown: *mut Time) -> i32 { write(shown, read(clock), 1) }
    fn gettimeofday(shown: *mut Time, zone: Pointer) -> i32 { write(shown, read(0), MICROSECOND) }
    fn time(shown: *mut i64) -> i64 {
        let seconds = read(0) / SECOND;
        if !shown.is_null() {
            *shown = seconds;
        }
        seconds
    }
    fn sleep(seconds: u32) -> i32 { sleep_until(after(i64::from(seconds) * SECOND)) }
    fn usleep(microseconds: u32) -> i32 { sleep_until(after(i64::from(microseconds) * MICROSECOND)) }
    fn nanosleep(duration: *const Time, left: Pointer) -> i32 { sleep_until(after(span(duration, 1))) }
    fn clock_nanosleep(clock: i32, is_absolute: i32, when: *const Time, left: Pointer) -> i32 {
        sleep_until(if is_absolute & 1 == 1 { deadline(when) } else { after(span(when, 1)) })
    }
    fn alarm(seconds: u32) -> u32 {
        confess(seconds > 0);
        alarm(seconds)
    }
    fn setitimer(which: i32, new: *const [Time; 2], old: Pointer) -> i32 {
        confess(new.as_ref().is_some_and(|[_, first]| *first != [0, 0]));
        setitimer(which, new, old)
    }
    fn timerfd_settime(fd: i32, flags: i32, new: *const [Time; 2], old: Pointer) -> i32 {
        confess(new.as_ref().is_some_and(|[_, first]| *first != [0, 0]));
        timerfd_settime(fd, flags, new, old)
    }
}
