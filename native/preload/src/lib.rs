//! An `LD_PRELOAD` library that runs an unmodified program in virtual time.
//!
//! One thread runs at a time, until it blocks (`scheduler`). When all threads are blocked, the library sends the
//! earliest deadline to the simulator and waits for it to advance the clock (`simulator`, `time`).
//!
//! The modules above the scheduler (`clock`, `files`, `locks`, `random`, `threads`) interpose the libc functions that
//! block or are nondeterministic. Each replacement has the signature and safety requirements of its original.
#![cfg(all(target_os = "linux", target_env = "gnu", any(target_arch = "x86_64", target_arch = "aarch64")))]
#![allow(unsafe_op_in_unsafe_fn, reason = "nearly every line calls C or follows a pointer of the program")]

#[macro_use]
mod libc;
#[macro_use]
mod scheduler;
mod clock;
mod files;
mod locks;
mod random;
mod simulator;
mod threads;
mod time;

#[used]
#[unsafe(link_section = ".init_array")]
static INITIALIZE: unsafe extern "C" fn() = threads::initialize;
