//! Interposes blocking input. The scheduler does the waiting, and the original is called once it would not block.

use std::os::unix::fs::{FileTypeExt, MetadataExt};

use crate::libc::{fail, fcntl, fileno, pthread_self, Pointer, PollFd, EINTR};
use crate::scheduler::{is_ready, uninterposed, wait, Cause};
use crate::time::{self, after, span, Time, MICROSECOND, MILLISECOND, NEVER};
use crate::{random, simulator};

const POLLIN: i16 = 1;
const POLLPRI: i16 = 2;
const POLLOUT: i16 = 4;
const F_GETFL: i32 = 3;
const O_NONBLOCK: i32 = 0o4000;
/// The device numbers of /dev/random and /dev/urandom.
const RANDOM_DEVICES: [u64; 2] = [0x108, 0x109];

type FdSet = *mut u64;

/// Waits until a file is ready or `until` passes, then calls `call`. A signal from another thread interrupts the wait.
unsafe fn when_ready(files: &mut [PollFd], until: i64, call: impl FnOnce() -> i32) -> i32 {
    if !is_ready(files) && wait(pthread_self(), files, until) == Cause::Thread {
        return fail(EINTR);
    }
    uninterposed_with_errno(call)
}

unsafe fn uninterposed_with_errno(call: impl FnOnce() -> i32) -> i32 {
    match uninterposed(|| (call(), crate::libc::errno())) {
        (-1, error) => fail(error),
        (count, _) => count,
    }
}

fn input(fd: i32) -> [PollFd; 1] {
    [PollFd { fd, events: POLLIN, revents: 0 }]
}

unsafe fn await_readable(fd: i32) -> i32 {
    while !is_ready(&mut input(fd)) && fcntl(fd, F_GETFL) & O_NONBLOCK == 0 {
        wait(0, &mut input(fd), NEVER);
    }
    fd
}

/// Waits for input if a `FILE`'s buffer is empty, because its internal read cannot be interposed. The struct starts
/// with flags, followed by the read pointer and the end of the buffered data.
unsafe fn await_buffered_input(file: Pointer) -> Pointer {
    let [_, next, end] = *file.cast::<[usize; 3]>();
    if next >= end {
        await_readable(fileno(file));
    }
    file
}

unsafe fn is_random(fd: i32) -> bool {
    let is_random_device =
        |file: std::fs::Metadata| file.file_type().is_char_device() && RANDOM_DEVICES.contains(&file.rdev());
    fd > 2 && uninterposed(|| simulator::borrowed(fd).metadata().is_ok_and(is_random_device))
}

fn after_ms(milliseconds: i32) -> i64 {
    after(if milliseconds < 0 { NEVER } else { i64::from(milliseconds) * MILLISECOND })
}

unsafe fn poll_until(files: *mut PollFd, count: usize, until: i64) -> i32 {
    let all = if count == 0 { &mut [] } else { std::slice::from_raw_parts_mut(files, count) };
    when_ready(all, until, || poll(files, count, 0))
}

unsafe fn select_until(count: i32, sets: [FdSet; 3], until: i64) -> i32 {
    let mut files = Vec::new();
    for (set, events) in sets.into_iter().zip([POLLIN, POLLOUT, POLLPRI]).filter(|(set, _)| !set.is_null()) {
        let members = (0..count).filter(|fd| *set.add(*fd as usize / 64) >> (fd % 64) & 1 == 1);
        files.extend(members.map(|fd| PollFd { fd, events, revents: 0 }));
    }
    when_ready(&mut files, until, || select(count, sets[0], sets[1], sets[2], &mut [0, 0]))
}

replace! {
    fn read(fd: i32, into: Pointer, size: usize) -> isize {
        if is_random(fd) { random::fill(into.cast(), size) } else { read(await_readable(fd), into, size) }
    }
    fn __read_chk(fd: i32, into: Pointer, size: usize, capacity: usize) -> isize { read(fd, into, size.min(capacity)) }
    fn readv(fd: i32, parts: Pointer, count: i32) -> isize { readv(await_readable(fd), parts, count) }

    fn getc(file: Pointer) -> i32 { getc(await_buffered_input(file)) }
    fn fgetc(file: Pointer) -> i32 { fgetc(await_buffered_input(file)) }
    fn fgets(into: Pointer, size: i32, file: Pointer) -> Pointer { fgets(into, size, await_buffered_input(file)) }
    fn __fgets_chk(into: Pointer, capacity: usize, size: i32, file: Pointer) -> Pointer {
        __fgets_chk(into, capacity, size, await_buffered_input(file))
    }
    fn getline(into: Pointer, size: Pointer, file: Pointer) -> isize { getline(into, size, await_buffered_input(file)) }
    fn __getdelim(into: Pointer, size: Pointer, end: i32, file: Pointer) -> isize {
        __getdelim(into, size, end, await_buffered_input(file))
    }

    fn poll(files: *mut PollFd, count: usize, ms: i32) -> i32 { poll_until(files, count, after_ms(ms)) }
    fn ppoll(files: *mut PollFd, count: usize, limit: *const Time, signals: Pointer) -> i32 {
        poll_until(files, count, after(span(limit, 1)))
    }
    fn select(count: i32, reads: FdSet, writes: FdSet, urgent: FdSet, limit: *mut Time) -> i32 {
        let until = after(span(limit, MICROSECOND));
        let ready = select_until(count, [reads, writes, urgent], until);
        time::write(limit, (until - time::now()).max(0), MICROSECOND);
        ready
    }
    fn pselect(count: i32, reads: FdSet, writes: FdSet, urgent: FdSet, limit: *const Time, signals: Pointer) -> i32 {
        select_until(count, [reads, writes, urgent], after(span(limit, 1)))
    }
    fn epoll_wait(fd: i32, events: Pointer, count_max: i32, ms: i32) -> i32 {
        let until = after_ms(ms);
        loop {
            let ready = when_ready(&mut input(fd), until, || epoll_wait(fd, events, count_max, 0));
            if ready != 0 || until <= time::now() {
                return ready;
            }
        }
    }
    fn epoll_pwait(fd: i32, events: Pointer, count_max: i32, ms: i32, signals: Pointer) -> i32 {
        epoll_wait(fd, events, count_max, ms)
    }
}
