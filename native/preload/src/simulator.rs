//! The line to the simulator; `harness/programs/preloaded.py` is at its other end.

use std::fs::File;
use std::io::{Read, Write};
use std::mem::ManuallyDrop;
use std::os::fd::FromRawFd;
use std::os::unix::fs::MetadataExt;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering::Relaxed};

use crate::libc::{_exit, pthread_atfork};
use crate::{clock, luck, scheduler, threads};

/// In place of a time: the program has set a timer that only the kernel counts.
pub const UNGOVERNED: i64 = -1;

static LINE: AtomicI32 = AtomicI32::new(-1);

pub unsafe fn borrowed(fd: i32) -> ManuallyDrop<File> {
    ManuallyDrop::new(File::from_raw_fd(fd))
}

/// Governs this process if it has the node's input and output; what a script runs on the side is left alone.
pub unsafe extern "C" fn connect() {
    static WAS_TRIED: AtomicBool = AtomicBool::new(false);
    if WAS_TRIED.swap(true, Relaxed) {
        return;
    }
    let told = std::env::var("UPHELD_PRELOAD").unwrap_or_default();
    let numbers: Vec<i64> = told.split(',').filter_map(|number| number.parse().ok()).collect();
    let [line, line_inode, input, output, seed, monotonic, wall] = numbers[..] else { return };
    let is = |fd, inode| borrowed(fd).metadata().is_ok_and(|file| file.ino() == inode as u64);
    if is(line as i32, line_inode) && is(0, input) && is(1, output) {
        LINE.store(line as i32, Relaxed);
        clock::set(monotonic, wall);
        luck::seed(seed as u64);
        pthread_atfork(0, 0, scheduler::leave);
        threads::begin();
    }
}

/// Says that nothing happens here until that time, and waits until it has come, or input has.
pub unsafe fn rest(until: i64) {
    let mut line = borrowed(LINE.load(Relaxed));
    let mut times = [[0; 8]; 2];
    if line.write_all(&until.to_ne_bytes()).and_then(|()| line.read_exact(times.as_flattened_mut())).is_err() {
        _exit(0);
    }
    clock::set(i64::from_ne_bytes(times[0]), i64::from_ne_bytes(times[1]));
}
