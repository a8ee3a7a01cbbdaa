//! A cooperative FIFO scheduler: a thread runs until it blocks, and then the longest-ready thread runs.

use std::cell::Cell;
use std::collections::VecDeque;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed, Ordering::SeqCst};

use crate::libc::{errno, fail, waitid, PollFd, FUTEX_PRIVATE, FUTEX_WAIT, FUTEX_WAKE, SYS_FUTEX};
use crate::simulator;
use crate::time::{self, MILLISECOND, NEVER};

/// The number of yields without blocking after which a program counts as busy-waiting, and a millisecond passes.
const SPINS_MAX: u32 = 100;
/// The lower limit that applies while the program keeps busy-waiting.
const SPINS_REPEAT_MAX: u32 = 3;

/// The number of clock readings and lock operations in one turn after which a thread counts as polling.
const POLLS_MAX: u32 = 10_000;

static POLLS: AtomicU32 = AtomicU32::new(0);

#[derive(Clone, Copy, PartialEq, Default)]
pub enum Cause {
    #[default]
    Thread,
    File,
    Time,
}

#[derive(Default)]
pub struct Thread {
    turn: AtomicU32,
    woken: Cell<Cause>,
}

struct Waiter {
    thread: *mut Thread,
    address: usize,
    files: *mut [PollFd],
    until: i64,
}

struct Queues {
    ready: VecDeque<*mut Thread>,
    waiting: Vec<Waiter>,
    spins: u32,
}

/// Accessed only by the thread that has the turn.
static mut QUEUES: Queues = Queues { ready: VecDeque::new(), waiting: Vec::new(), spins: 0 };

thread_local! {
    /// This thread, while it has the turn and runs the program's code. Null otherwise.
    static RUNNING: Cell<*mut Thread> = const { Cell::new(null_mut()) };
}

pub fn has_turn() -> bool {
    !RUNNING.get().is_null()
}

/// Interposes functions for the thread that has the turn. All other callers, including the scheduler, get the original.
/// Inside its own body, a function's name refers to the original.
macro_rules! replace {
    ($(fn $name:ident($($argument:ident: $kind:ty),*) -> $result:ty $body:block)*) => {$(
        #[unsafe(no_mangle)]
        #[allow(invalid_runtime_symbol_definitions, reason = "`read` must let pthread_cancel unwind")]
        pub unsafe extern "C-unwind" fn $name($($argument: $kind),*) -> $result {
            let $name = original!($name($($kind),*) -> $result);
            if $crate::scheduler::has_turn() $body else { $name($($argument),*) }
        }
    )*};
}

/// Stops scheduling this thread. Called in the child after a fork.
pub extern "C" fn leave() {
    RUNNING.set(null_mut());
}

/// Runs `work` with interposition disabled, and preserves `errno`.
pub unsafe fn uninterposed<T>(work: impl FnOnce() -> T) -> T {
    let (me, error) = (RUNNING.replace(null_mut()), errno());
    let result = work();
    fail(error);
    RUNNING.set(me);
    result
}

/// Returns whether one of the files is ready, without blocking.
pub unsafe fn is_ready(files: &mut [PollFd]) -> bool {
    !files.is_empty()
        && uninterposed(|| original!(poll(*mut PollFd, usize, i32) -> i32)(files.as_mut_ptr(), files.len(), 0)) > 0
}

unsafe fn with_queues<T>(work: impl FnOnce(&mut Queues) -> T) -> T {
    let queues = &raw mut QUEUES;
    uninterposed(|| work(&mut *queues))
}

impl Queues {
    /// Moves the waiters for which `reason` returns a cause to the ready queue, in the order in which they blocked.
    unsafe fn release(&mut self, mut reason: impl FnMut(&Waiter) -> Option<Cause>) {
        self.waiting.retain(|waiter| {
            let Some(woken) = reason(waiter) else { return true };
            (*waiter.thread).woken.set(woken);
            self.ready.push_back(waiter.thread);
            false
        });
    }

    unsafe fn poll_waiters(&mut self) {
        self.release(|waiter| match is_ready(&mut *waiter.files) {
            true => Some(Cause::File),
            false => (waiter.until <= time::now()).then_some(Cause::Time),
        });
    }

    /// Returns the next thread to run. Virtual time stands still while a child process is running.
    unsafe fn next(&mut self) -> *mut Thread {
        loop {
            if let Some(thread) = self.ready.pop_front() {
                return thread;
            }
            let is_parent = has_running_child();
            self.poll_waiters();
            if self.ready.is_empty() && is_parent {
                original!(usleep(u32) -> i32)(500);
            } else if self.ready.is_empty() {
                self.spins = if self.spins > SPINS_MAX { SPINS_MAX - SPINS_REPEAT_MAX } else { 0 };
                simulator::idle_until(self.waiting.iter().map(|waiter| waiter.until).min().unwrap_or(NEVER));
            }
        }
    }
}

unsafe fn has_running_child() -> bool {
    const EXITED_NOHANG_NOWAIT: i32 = 4 | 1 | 0x100_0000;
    let mut ended = [0; 32];
    waitid(0, 0, &mut ended, EXITED_NOHANG_NOWAIT) == 0 && ended[0] == 0
}

unsafe fn futex(thread: *mut Thread, operation: i64, value: i64) {
    let word = &raw const (*thread).turn as i64;
    uninterposed(|| {
        let syscall = original!(syscall(i64, i64, i64, i64, i64, i64, i64) -> i64);
        syscall(SYS_FUTEX, word, operation | FUTEX_PRIVATE, value, 0, 0, 0)
    });
}

pub unsafe fn give_turn(thread: *mut Thread) {
    (*thread).turn.store(1, SeqCst);
    futex(thread, FUTEX_WAKE, 1);
}

pub unsafe fn await_turn(me: *mut Thread) {
    while (*me).turn.swap(0, SeqCst) == 0 {
        futex(me, FUTEX_WAIT, 0);
    }
    RUNNING.set(me);
}

/// Appends a new thread to the ready queue.
pub unsafe fn admit(thread: *mut Thread) {
    with_queues(|queues| queues.ready.push_back(thread));
}

/// Frees the current thread and passes the turn on.
pub unsafe fn retire() {
    drop(Box::from_raw(RUNNING.replace(null_mut())));
    give_turn(with_queues(|queues| queues.next()));
}

/// Counts a call that a polling loop makes. After too many, the thread sleeps briefly, so that others and input get in.
pub unsafe fn count_poll() {
    if POLLS.fetch_add(1, Relaxed) >= POLLS_MAX {
        wait(0, &mut [], time::after(time::MICROSECOND));
    }
}

/// Blocks until another thread wakes `address`, one of the files is ready, or `until` passes.
pub unsafe fn wait(address: usize, files: &mut [PollFd], mut until: i64) -> Cause {
    POLLS.store(0, Relaxed);
    let thread = RUNNING.replace(null_mut());
    let next = with_queues(|queues| {
        if until <= time::now() {
            queues.spins += 1;
            if queues.spins > SPINS_MAX {
                until = time::after(MILLISECOND);
            }
        }
        queues.waiting.push(Waiter { thread, address, files, until });
        queues.next()
    });
    if next == thread {
        RUNNING.set(thread);
    } else {
        give_turn(next);
        await_turn(thread);
    }
    (*thread).woken.get()
}

/// Wakes up to `count_max` threads that wait on `address`, and returns their number.
pub unsafe fn wake(address: usize, count_max: usize) -> usize {
    let mut woken = 0;
    with_queues(|queues| {
        queues.release(|waiter| {
            (waiter.address == address && woken < count_max).then(|| {
                woken += 1;
                Cause::Thread
            })
        })
    });
    woken
}
