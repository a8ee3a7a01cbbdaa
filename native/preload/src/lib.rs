//! Virtual time for a program that knows nothing of it: loaded by `LD_PRELOAD`, this stands before the C library.
//!
//! One thread runs at a time, until it waits (`scheduler`). When all wait, the simulator is told until when, and says
//! when to go on (`simulator`). The other modules replace the functions by which a program waits, or learns something
//! that differs from run to run. Each takes what its original takes, and is as safe to call.
#![cfg(all(target_os = "linux", target_env = "gnu", any(target_arch = "x86_64", target_arch = "aarch64")))]

#[macro_use]
mod libc;
mod clock;
mod files;
mod locks;
mod luck;
mod scheduler;
mod simulator;
mod threads;

#[used]
#[link_section = ".init_array"]
static BEGIN: unsafe extern "C" fn() = simulator::connect;
