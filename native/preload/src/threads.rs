//! Initializes the library, and interposes the creation, exit and signaling of threads.

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::sync::Mutex;

use crate::libc::{gettid, pthread_atfork, pthread_key_create, pthread_self, pthread_setspecific, tgkill, Pointer};
use crate::scheduler::{self, uninterposed, Thread};
use crate::time::NEVER;
use crate::{random, simulator};

type Routine = unsafe extern "C-unwind" fn(Pointer) -> Pointer;

/// The number of passes that libc makes over a thread's destructors. Ours acts in the last pass.
const DESTRUCTOR_ROUNDS: usize = 4;

static KEY: AtomicU32 = AtomicU32::new(0);
static LIVE_THREADS: Mutex<Vec<usize>> = Mutex::new(Vec::new());
/// Threads that have had their last turn but may not have released their stack yet.
static EXITING_THREADS: Mutex<Vec<i32>> = Mutex::new(Vec::new());

/// Connects to the simulator and gives the calling thread the first turn. Only the first call has an effect.
pub unsafe extern "C" fn initialize() {
    static WAS_TRIED: AtomicBool = AtomicBool::new(false);
    if WAS_TRIED.swap(true, Relaxed) {
        return;
    }
    let Some(seed) = simulator::connect() else { return };
    random::seed(seed);
    pthread_atfork(0, 0, scheduler::leave);
    pthread_key_create(KEY.as_ptr(), end);
    let me = Box::into_raw(Box::default());
    scheduler::give_turn(me);
    enter(me);
}

unsafe fn enter(me: *mut Thread) {
    scheduler::await_turn(me);
    pthread_setspecific(KEY.load(Relaxed), DESTRUCTOR_ROUNDS as Pointer);
}

unsafe extern "C-unwind" fn start(start_args: Pointer) -> Pointer {
    let start_args = start_args.cast::<(*mut Thread, Routine, Pointer)>();
    enter((*start_args).0);
    let (_, routine, argument) = *Box::from_raw(start_args);
    routine(argument)
}

unsafe extern "C" fn end(rounds: Pointer) {
    if rounds as usize > 1 {
        pthread_setspecific(KEY.load(Relaxed), (rounds as usize - 1) as Pointer);
    } else if scheduler::has_turn() {
        LIVE_THREADS.lock().unwrap().retain(|&id| id != pthread_self());
        uninterposed(|| EXITING_THREADS.lock().unwrap().extend(Some(gettid()).filter(|&id| id != random::getpid())));
        scheduler::wake(&raw const LIVE_THREADS as usize, usize::MAX);
        scheduler::retire();
    }
}

/// Waits for exiting threads to disappear, so that the next stack's address does not depend on their timing.
unsafe fn await_exiting_threads() {
    for id in EXITING_THREADS.lock().unwrap().drain(..) {
        while tgkill(random::getpid(), id, 0) == 0 {
            original!(usleep(u32) -> i32)(10);
        }
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn pthread_create(
    id: *mut usize,
    attributes: Pointer,
    routine: Routine,
    argument: Pointer,
) -> i32 {
    let create = original!(pthread_create(*mut usize, Pointer, Routine, Pointer) -> i32);
    initialize(); // another library may start threads before this one is initialized
    if !scheduler::has_turn() {
        return create(id, attributes, routine, argument);
    }
    uninterposed(|| {
        await_exiting_threads();
        let thread: *mut Thread = Box::into_raw(Box::default());
        let error = create(id, attributes, start, Box::into_raw(Box::new((thread, routine, argument))).cast());
        if error == 0 {
            LIVE_THREADS.lock().unwrap().push(*id);
            scheduler::admit(thread);
        }
        error
    })
}

replace! {
    fn pthread_join(id: usize, result: Pointer) -> i32 {
        while id != pthread_self() && LIVE_THREADS.lock().unwrap().contains(&id) {
            scheduler::wait(&raw const LIVE_THREADS as usize, &mut [], NEVER);
        }
        pthread_join(id, result)
    }
    // A thread that waits for a file uses its own id as the wait address.
    fn pthread_kill(id: usize, signal: i32) -> i32 {
        scheduler::wake(id, usize::from(signal != 0));
        pthread_kill(id, signal)
    }
    fn sched_yield() -> i32 {
        scheduler::wait(0, &mut [], 0);
        0
    }
}
