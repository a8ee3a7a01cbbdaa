//! Interposes clocks, sleeps and timers.

use crate::libc::Pointer;
use crate::time::{after, deadline, read, span, write, Time, MICROSECOND, SECOND};
use crate::{scheduler, simulator};

unsafe fn sleep_until(until: i64) -> i32 {
    scheduler::wait(0, &mut [], until);
    0
}

/// Reports a kernel timer to the simulator, because virtual time would run past it.
unsafe fn report_kernel_timer(is_set: bool) {
    if is_set {
        scheduler::uninterposed(|| simulator::idle_until(simulator::KERNEL_TIMER));
    }
}

replace! {
    fn clock_gettime(clock: i32, reading: *mut Time) -> i32 {
        scheduler::count_poll();
        write(reading, read(clock), 1)
    }
    fn gettimeofday(reading: *mut Time, zone: Pointer) -> i32 {
        scheduler::count_poll();
        write(reading, read(0), MICROSECOND)
    }
    fn time(reading: *mut i64) -> i64 {
        let seconds = read(0) / SECOND;
        if !reading.is_null() {
            *reading = seconds;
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
        report_kernel_timer(seconds > 0);
        alarm(seconds)
    }
    fn setitimer(which: i32, new: *const [Time; 2], old: Pointer) -> i32 {
        report_kernel_timer(new.as_ref().is_some_and(|[_, first]| *first != [0, 0]));
        setitimer(which, new, old)
    }
    fn timerfd_settime(fd: i32, flags: i32, new: *const [Time; 2], old: Pointer) -> i32 {
        report_kernel_timer(new.as_ref().is_some_and(|[_, first]| *first != [0, 0]));
        timerfd_settime(fd, flags, new, old)
    }
}
