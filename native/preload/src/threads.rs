//! Initializes the library, and interposes the creation, exit and signaling of threads.

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::sync::Mutex;

use crate::time::NEVER;
use crate::libc::{gettid, pthread_atfork, pthread_key_create, pthread_self, pthread_setspecific, tgkill, Pointer};
use crate::scheduler::{self, aside, Thread};
use crate::{luck, simulator};

type Routine = unsafe extern "C-unwind" fn(Pointer) -> Pointer;

/// The number of passes that libc makes over a thread's destructors. Ours acts in the last pass.
const ROUNDS: usize = 4;

static KEY: AtomicU32 = AtomicU32::new(0);
static LIVING: Mutex<Vec<usize>> = Mutex::new(Vec::new());
/// Threads that have had their last turn but may not have released their stack yet.
static LEAVING: Mutex<Vec<i32>> = Mutex::new(Vec::new());

/// Connects to the simulator and gives the calling thread the first turn. Only the first call has an effect.
pub unsafe extern "C" fn initialize() {
    static WAS_TRIED: AtomicBool = AtomicBool::new(false);
    if WAS_TRIED.swap(true, Relaxed) {
        return;
    }
    let Some(seed) = simulator::connect() else { return };
    luck::seed(seed);
    pthread_atfork(0, 0, scheduler::leave);
    pthread_key_create(KEY.as_ptr(), end);
    let me = Box::into_raw(Box::default());
    scheduler::give_turn(me);
    enter(me);
}

unsafe fn enter(me: *mut Thread) {
    scheduler::await_turn(me);
    pthread_setspecific(KEY.load(Relaxed), ROUNDS as Pointer);
}

unsafe extern "C-unwind" fn start(told: Pointer) -> Pointer {
    let told = told.cast::<(*mut Thread, Routine, Pointer)>();
    enter((*told).0);
    let (_, routine, argument) = *Box::from_raw(told);
    routine(argument)
}

unsafe extern "C" fn end(rounds: Pointer) {
    if rounds as usize > 1 {
        pthread_setspecific(KEY.load(Relaxed), (rounds as usize - 1) as Pointer);
    } else if scheduler::has_turn() {
        LIVING.lock().unwrap().retain(|&id| id != pthread_self());
        aside(|| LEAVING.lock().unwrap().extend(Some(gettid()).filter(|&id| id != luck::getpid())));
        scheduler::wake(&raw const LIVING as usize, usize::MAX);
        scheduler::retire();
    }
}

/// Waits for exiting threads to disappear, so that the next stack's address does not depend on their timing.
unsafe fn await_leavers() {
    for id in LEAVING.lock().unwrap().drain(..) {
        while tgkill(luck::getpid(), id, 0) == 0 {
            original!(usleep(u32) -> i32)(10);
        }
    }
}

#[no_mangle]
pub unsafe extern "C" fn pthread_create(id: *mut usize, how: Pointer, routine: Routine, argument: Pointer) -> i32 {
    let create = original!(pthread_create(*mut usize, Pointer, Routine, Pointer) -> i32);
    initialize(); // another library may start threads before this one is initialized
    if !scheduler::has_turn() {
        return create(id, how, routine, argument);
    }
    aside(|| {
        await_leavers();
        let thread: *mut Thread = Box::into_raw(Box::default());
        let error = create(id, how, start, Box::into_raw(Box::new((thread, routine, argument))).cast());
        if error == 0 {
            LIVING.lock().unwrap().push(*id);
            scheduler::admit(thread);
        }
        error
    })
}

replace! {
    fn pthread_join(id: usize, result: Pointer) -> i32 {
        while id != pthread_self() && LIVING.lock().unwrap().contains(&id) {
            scheduler::wait(&raw const LIVING as usize, &mut [], NEVER);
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
