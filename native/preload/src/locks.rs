//! Interposes mutexes, condition variables, semaphores, and the futexes that Rust and C++ use.

use crate::libc::*;
use crate::scheduler::{count_poll, wait, wake, Cause};
use crate::time::{self, deadline, Time, NEVER};
use crate::{clock, random};

const ALL: usize = usize::MAX;

/// Acquires a lock, retrying each time that it is released.
unsafe fn acquire(lock: Pointer, attempt: unsafe extern "C" fn(Pointer) -> i32, until: i64) -> i32 {
    loop {
        match attempt(lock) {
            EBUSY if times_out(lock, until) => return ETIMEDOUT,
            EBUSY => {}
            outcome => return outcome,
        }
    }
}

unsafe fn times_out(address: Pointer, until: i64) -> bool {
    wait(address as usize, &mut [], until) == Cause::Time
}

unsafe fn await_signal(condition: Pointer, mutex: Pointer, until: i64) -> i32 {
    pthread_mutex_unlock(mutex);
    let outcome = if times_out(condition, until) { ETIMEDOUT } else { 0 };
    pthread_mutex_lock(mutex);
    outcome
}

unsafe fn count_down(semaphore: Pointer, until: i64) -> i32 {
    while sem_trywait(semaphore) != 0 {
        if times_out(semaphore, until) {
            return fail(ETIMEDOUT);
        }
    }
    0
}

unsafe fn await_change(word: *mut u32, expected: u32, until: i64) -> i64 {
    i64::from(match word.read_volatile() == expected {
        false => fail(EAGAIN),
        true if times_out(word.cast(), until) => fail(ETIMEDOUT),
        true => 0,
    })
}

unsafe fn wake_waiters(address: Pointer, count_max: usize) -> Pointer {
    wake(address as usize, count_max);
    address
}

replace! {
    fn pthread_mutex_lock(mutex: Pointer) -> i32 {
        count_poll();
        acquire(mutex, pthread_mutex_trylock, NEVER)
    }
    fn pthread_mutex_timedlock(mutex: Pointer, until: *const Time) -> i32 {
        acquire(mutex, pthread_mutex_trylock, deadline(until))
    }
    fn pthread_mutex_clocklock(mutex: Pointer, clock: i32, until: *const Time) -> i32 {
        pthread_mutex_timedlock(mutex, until)
    }
    fn pthread_mutex_unlock(mutex: Pointer) -> i32 { pthread_mutex_unlock(wake_waiters(mutex, 1)) }

    fn pthread_rwlock_rdlock(lock: Pointer) -> i32 { acquire(lock, pthread_rwlock_tryrdlock, NEVER) }
    fn pthread_rwlock_wrlock(lock: Pointer) -> i32 { acquire(lock, pthread_rwlock_trywrlock, NEVER) }
    fn pthread_rwlock_unlock(lock: Pointer) -> i32 { pthread_rwlock_unlock(wake_waiters(lock, ALL)) }

    fn pthread_cond_wait(condition: Pointer, mutex: Pointer) -> i32 { await_signal(condition, mutex, NEVER) }
    fn pthread_cond_timedwait(condition: Pointer, mutex: Pointer, until: *const Time) -> i32 {
        await_signal(condition, mutex, deadline(until))
    }
    fn pthread_cond_clockwait(condition: Pointer, mutex: Pointer, clock: i32, until: *const Time) -> i32 {
        await_signal(condition, mutex, deadline(until))
    }
    fn pthread_cond_signal(condition: Pointer) -> i32 { pthread_cond_signal(wake_waiters(condition, 1)) }
    fn pthread_cond_broadcast(condition: Pointer) -> i32 { pthread_cond_broadcast(wake_waiters(condition, ALL)) }

    fn sem_wait(semaphore: Pointer) -> i32 { count_down(semaphore, NEVER) }
    fn sem_timedwait(semaphore: Pointer, until: *const Time) -> i32 { count_down(semaphore, deadline(until)) }
    fn sem_clockwait(semaphore: Pointer, clock: i32, until: *const Time) -> i32 { sem_timedwait(semaphore, until) }
    fn sem_post(semaphore: Pointer) -> i32 {
        count_poll();
        sem_post(wake_waiters(semaphore, 1))
    }

    // The original is variadic. On x86-64 and AArch64, variadic arguments are passed like these fixed ones.
    fn syscall(number: i64, a: i64, b: i64, c: i64, d: i64, e: i64, f: i64) -> i64 {
        match (number, b & (FUTEX_PRIVATE - 1)) {
            (SYS_FUTEX, FUTEX_WAIT) => await_change(a as _, c as u32, time::after(time::span(d as _, 1))),
            (SYS_FUTEX, FUTEX_WAIT_BITSET) => await_change(a as _, c as u32, deadline(d as _)),
            (SYS_FUTEX, FUTEX_WAKE | FUTEX_WAKE_BITSET) => wake(a as usize, c as u32 as usize) as i64,
            (SYS_GETRANDOM, _) => random::fill(a as _, b as usize) as i64,
            (SYS_CLOCK_GETTIME, _) => clock::clock_gettime(a as i32, b as _).into(),
            _ => syscall(number, a, b, c, d, e, f),
        }
    }
}
