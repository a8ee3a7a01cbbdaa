//! Makes the usual sources of random seeds deterministic: random bytes, the process id and the stack address.

use std::hint::black_box;
use std::mem::MaybeUninit;
use std::sync::atomic::{AtomicI32, AtomicU64, Ordering::Relaxed};
use std::sync::OnceLock;

use crate::libc::Pointer;
use crate::scheduler::uninterposed;

type Main = unsafe extern "C-unwind" fn(i32, Pointer, Pointer) -> i32;

/// Linux process ids are below this limit, so a virtual id never refers to a real process.
const PID_LIMIT: u64 = 1 << 22;

static STATE: AtomicU64 = AtomicU64::new(0);
static PID: AtomicI32 = AtomicI32::new(0);
static MAIN: OnceLock<Main> = OnceLock::new();

pub fn seed(seed: u64) {
    STATE.store(seed, Relaxed);
    PID.store((PID_LIMIT + draw() % PID_LIMIT) as i32, Relaxed);
}

/// SplitMix64.
fn draw() -> u64 {
    let mut bits = STATE.fetch_add(0x9E37_79B9_7F4A_7C15, Relaxed);
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    bits ^ (bits >> 31)
}

pub unsafe fn fill(into: *mut u8, size: usize) -> isize {
    (0..size).for_each(|at| *into.add(at) = draw() as u8);
    size as isize
}

/// Calls `main` with an aligned stack. The stack starts below the environment, whose size varies between shells.
unsafe extern "C-unwind" fn aligned_main(count: i32, arguments: Pointer, environment: Pointer) -> i32 {
    #[repr(align(65536))]
    struct Aligned(#[allow(dead_code)] u8);
    let aligned = MaybeUninit::<Aligned>::uninit();
    let status = MAIN.get().expect("set by __libc_start_main")(count, arguments, environment);
    black_box(&aligned);
    status
}

replace! {
    fn getrandom(into: *mut u8, size: usize, flags: u32) -> isize { fill(into, size) }
    fn getentropy(into: *mut u8, size: usize) -> i32 {
        fill(into, size);
        0
    }
    fn arc4random() -> u32 { draw() as u32 }
    fn arc4random_buf(into: *mut u8, size: usize) -> () { fill(into, size); }
    fn getpid() -> i32 { PID.load(Relaxed) }
    fn kill(process: i32, signal: i32) -> i32 {
        kill(if process == getpid() { uninterposed(|| getpid()) } else { process }, signal)
    }
    fn __libc_start_main(main: Main, count: i32, a: Pointer, b: Pointer, c: Pointer, d: Pointer, e: Pointer) -> i32 {
        MAIN.get_or_init(|| main);
        __libc_start_main(aligned_main, count, a, b, c, d, e)
    }
}
