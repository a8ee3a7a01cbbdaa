//! Whose turn it is: a thread runs until it waits, and then the one that has been ready for longest.

use std::cell::Cell;
use std::collections::VecDeque;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};

use crate::clock::{self, MILLISECOND, NEVER};
use crate::libc::{errno, fail, waitid, PollFd, SYS_FUTEX};
use crate::{files, locks, simulator};

/// A program that gives way so often without a rest is waiting in a loop: a millisecond passes.
const SPINS_MAX: u32 = 100;
/// While it goes on like that, fewer are enough.
const SPINS_AGAIN: u32 = 3;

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

/// Belongs to the thread whose turn it is.
static mut QUEUES: Queues = Queues { ready: VecDeque::new(), waiting: Vec::new(), spins: 0 };

thread_local! {
    /// This thread, while it has its turn and runs code of the program.
    static RUNNING: Cell<*mut Thread> = const { Cell::new(null_mut()) };
}

pub fn has_turn() -> bool {
    !RUNNING.get().is_null()
}

/// This thread is governed no longer: it is that of a forked process.
pub extern "C" fn leave() {
    RUNNING.set(null_mut());
}

/// Does work of our own, with the original functions; `errno` stays as it is.
pub unsafe fn aside<T>(work: impl FnOnce() -> T) -> T {
    let (me, error) = (RUNNING.replace(null_mut()), errno());
    let result = work();
    fail(error);
    RUNNING.set(me);
    result
}

unsafe fn with_queues<T>(work: impl FnOnce(&mut Queues) -> T) -> T {
    let queues = &raw mut QUEUES;
    aside(|| work(&mut *queues))
}

impl Queues {
    /// Makes those ready for whom there is a reason, in the order in which they began to wait.
    unsafe fn release(&mut self, mut reason: impl FnMut(&Waiter) -> Option<Cause>) {
        self.waiting.retain(|waiter| {
            let Some(woken) = reason(waiter) else { return true };
            (*waiter.thread).woken.set(woken);
            self.ready.push_back(waiter.thread);
            false
        });
    }

    unsafe fn look_around(&mut self) {
        self.release(|waiter| match files::is_ready(&mut *waiter.files) {
            true => Some(Cause::File),
            false => (waiter.until <= clock::now()).then_some(Cause::Time),
        });
    }

    /// Who is next. While a child process works no virtual time passes.
    unsafe fn next(&mut self) -> *mut Thread {
        loop {
            if let Some(thread) = self.ready.pop_front() {
                return thread;
            }
            let is_parent = has_running_child();
            self.look_around();
            if self.ready.is_empty() && is_parent {
                clock::usleep(500);
            } else if self.ready.is_empty() {
                self.spins = if self.spins > SPINS_MAX { SPINS_MAX - SPINS_AGAIN } else { 0 };
                simulator::rest(self.waiting.iter().map(|waiter| waiter.until).min().unwrap_or(NEVER));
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
    aside(|| locks::syscall(SYS_FUTEX, &raw const (*thread).turn as i64, operation | locks::PRIVATE, value, 0, 0, 0));
}

pub unsafe fn give_turn(thread: *mut Thread) {
    (*thread).turn.store(1, SeqCst);
    futex(thread, locks::WAKE, 1);
}

pub unsafe fn await_turn(me: *mut Thread) {
    while (*me).turn.swap(0, SeqCst) == 0 {
        futex(me, locks::WAIT, 0);
    }
    RUNNING.set(me);
}

/// A new thread takes its place in the line.
pub unsafe fn admit(thread: *mut Thread) {
    with_queues(|queues| queues.ready.push_back(thread));
}

/// This thread has had its last turn.
pub unsafe fn retire() {
    drop(Box::from_raw(RUNNING.replace(null_mut())));
    give_turn(with_queues(|queues| queues.next()));
}

/// Lets others run until one of them wakes this address, one of the files is ready, or the time has come.
pub unsafe fn wait(address: usize, files: &mut [PollFd], mut until: i64) -> Cause {
    let thread = RUNNING.replace(null_mut());
    let next = with_queues(|queues| {
        if until <= clock::now() {
            queues.spins += 1;
            if queues.spins > SPINS_MAX {
                until = clock::after(MILLISECOND);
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

/// Wakes at most so many of those that wait at this address; answers how many.
pub unsafe fn wake(address: usize, most: usize) -> usize {
    let mut woken = 0;
    with_queues(|queues| {
        queues.release(|waiter| {
            (waiter.address == address && woken < most).then(|| {
                woken += 1;
                Cause::Thread
            })
        })
    });
    woken
}
