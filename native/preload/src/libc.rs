//! Declarations from the C library, and access to the originals of interposed functions.

use std::ffi::{c_char, c_void};

pub type Pointer = *mut c_void;

pub const EINTR: i32 = 4;
pub const EAGAIN: i32 = 11;
pub const EBUSY: i32 = 16;
pub const ETIMEDOUT: i32 = 110;

const IS_X86: bool = cfg!(target_arch = "x86_64");
pub const SYS_FUTEX: i64 = if IS_X86 { 202 } else { 98 };
pub const SYS_GETRANDOM: i64 = if IS_X86 { 318 } else { 278 };
pub const SYS_CLOCK_GETTIME: i64 = if IS_X86 { 228 } else { 113 };
const SYS_GETTID: i64 = if IS_X86 { 186 } else { 178 };
const SYS_TGKILL: i64 = if IS_X86 { 234 } else { 131 };

pub const FUTEX_WAIT: i64 = 0;
pub const FUTEX_WAKE: i64 = 1;
pub const FUTEX_WAIT_BITSET: i64 = 9;
pub const FUTEX_WAKE_BITSET: i64 = 10;
pub const FUTEX_PRIVATE: i64 = 128;

#[repr(C)]
pub struct PollFd {
    pub fd: i32,
    pub events: i16,
    pub revents: i16,
}

unsafe extern "C" {
    fn dlsym(library: isize, name: *const c_char) -> Pointer;
    fn dlvsym(library: isize, name: *const c_char, version: *const c_char) -> Pointer;
    fn __errno_location() -> *mut i32;
    pub fn _exit(status: i32) -> !;
    pub fn fcntl(fd: i32, command: i32, ...) -> i32;
    pub fn waitid(kind: i32, id: u32, info: *mut [i32; 32], options: i32) -> i32;
    pub fn pthread_self() -> usize;
    pub fn pthread_atfork(before: usize, parent: usize, child: extern "C" fn()) -> i32;
    pub fn pthread_key_create(key: *mut u32, end: unsafe extern "C" fn(Pointer)) -> i32;
    pub fn pthread_setspecific(key: u32, value: Pointer) -> i32;
    pub fn pthread_mutex_trylock(mutex: Pointer) -> i32;
    pub fn pthread_rwlock_tryrdlock(lock: Pointer) -> i32;
    pub fn pthread_rwlock_trywrlock(lock: Pointer) -> i32;
    pub fn sem_trywait(semaphore: Pointer) -> i32;
    pub fn fileno(file: Pointer) -> i32;
}

pub unsafe fn errno() -> i32 {
    *__errno_location()
}

/// Sets `errno` and returns -1.
pub unsafe fn fail(error: i32) -> i32 {
    *__errno_location() = error;
    -1
}

/// Looks up the original of an interposed function. Condition variables have two symbol versions, and `dlsym` may find
/// the old one.
pub unsafe fn find(name: &str) -> Pointer {
    const NEXT: isize = -1;
    if IS_X86 && name.starts_with("pthread_cond_") && !name.contains("clock") {
        return dlvsym(NEXT, name.as_ptr().cast(), c"GLIBC_2.3.2".as_ptr());
    }
    dlsym(NEXT, name.as_ptr().cast())
}

/// Expands to the C library's own function with this name and type.
macro_rules! original {
    ($name:ident($($kind:ty),*) -> $result:ty) => {{
        use std::sync::atomic::{AtomicPtr, Ordering::Relaxed};
        static FOUND: AtomicPtr<std::ffi::c_void> = AtomicPtr::new(std::ptr::null_mut());
        if FOUND.load(Relaxed).is_null() {
            FOUND.store($crate::libc::find(concat!(stringify!($name), "\0")), Relaxed);
        }
        type Function = unsafe extern "C-unwind" fn($($kind),*) -> $result;
        std::mem::transmute::<$crate::libc::Pointer, Function>(FOUND.load(Relaxed))
    }};
}

// glibc has the next two functions only since 2.30, and the wheels support 2.28.

pub unsafe fn gettid() -> i32 {
    let syscall = original!(syscall(i64, i64, i64, i64, i64, i64, i64) -> i64);
    syscall(SYS_GETTID, 0, 0, 0, 0, 0, 0) as i32
}

pub unsafe fn tgkill(process: i32, thread: i32, signal: i32) -> i32 {
    let syscall = original!(syscall(i64, i64, i64, i64, i64, i64, i64) -> i64);
    syscall(SYS_TGKILL, process.into(), thread.into(), signal.into(), 0, 0, 0) as i32
}
