//! Interposes clocks, sleeps and timers.

use crate::libc::Pointer;
use crate::time::{after, deadline, read, span, write, Time, MICROSECOND, SECOND};
use crate::{scheduler, simulator};

unsafe fn sleep_until(until: i64) -> i32 {
    scheduler::wait(0, &mut [], until);
    0
}

/// Reports a kernel timer to the simulator, because virtual time would run past it.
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
