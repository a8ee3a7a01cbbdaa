//! The channel to the simulator. The other end is `harness/programs/preload_time.py`.

use std::fs::File;
use std::io::{Read, Write};
use std::mem::ManuallyDrop;
use std::os::fd::FromRawFd;
use std::os::unix::fs::MetadataExt;
use std::sync::atomic::{AtomicI32, Ordering::Relaxed};

use crate::libc::_exit;
use crate::time;

/// Sent instead of a deadline if the program has set a kernel timer, which virtual time cannot control.
pub const KERNEL_TIMER: i64 = -1;

static CHANNEL: AtomicI32 = AtomicI32::new(-1);

pub unsafe fn borrowed(fd: i32) -> ManuallyDrop<File> {
    ManuallyDrop::new(File::from_raw_fd(fd))
}

/// Opens the channel, sets the clock and returns the random seed.
///
/// Returns None unless this process has the node's stdin and stdout, so that a script's helper processes run normally.
pub unsafe fn connect() -> Option<u64> {
    let setting = std::env::var("UPHELD_PRELOAD").unwrap_or_default();
    let numbers: Vec<i64> = setting.split(',').filter_map(|number| number.parse().ok()).collect();
    let [channel, channel_inode, input, output, seed, monotonic, wall] = numbers[..] else { return None };
    let has_inode = |fd, inode| borrowed(fd).metadata().is_ok_and(|file| file.ino() == inode as u64);
    if !(has_inode(channel as i32, channel_inode) && has_inode(0, input) && has_inode(1, output)) {
        return None;
    }
    CHANNEL.store(channel as i32, Relaxed);
    time::set(monotonic, wall);
    Some(seed as u64)
}

/// Reports that the process is idle until `until`, and blocks until that time or until input arrives.
pub unsafe fn idle_until(until: i64) {
    let mut channel = borrowed(CHANNEL.load(Relaxed));
    let mut times = [[0; 8]; 2];
    if channel.write_all(&until.to_ne_bytes()).and_then(|()| channel.read_exact(times.as_flattened_mut())).is_err() {
        _exit(0);
    }
    time::set(i64::from_ne_bytes(times[0]), i64::from_ne_bytes(times[1]));
}
