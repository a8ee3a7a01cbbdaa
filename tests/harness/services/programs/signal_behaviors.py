"""Uses of signals with several threads. As a script, it prints their results on the real system."""

import json
import os
import signal
import sqlite3
import threading
import time
from signal import SIG_BLOCK, SIG_SETMASK, SIG_UNBLOCK, SIGUSR1, pthread_sigmask
from types import SimpleNamespace

events = []


def in_thread(function):
    thread = threading.Thread(target=function)
    thread.start()
    return thread


def kill():
    os.kill(os.getpid(), SIGUSR1)


def is_blocked():
    return SIGUSR1 in pthread_sigmask(SIG_BLOCK, [])


def masks_are_inherited_and_separate():
    def unblock():
        events.append(is_blocked())
        pthread_sigmask(SIG_UNBLOCK, [SIGUSR1])
        events.append(is_blocked())

    pthread_sigmask(SIG_BLOCK, [SIGUSR1])
    in_thread(unblock).join()
    events.append(is_blocked())


def a_signal_is_pending_while_all_threads_block_it():
    pthread_sigmask(SIG_BLOCK, [SIGUSR1])
    in_thread(kill).join()
    events.append(SIGUSR1 in signal.sigpending())
    pthread_sigmask(SIG_UNBLOCK, [SIGUSR1])
    events.append("unblocked")


def a_signal_for_another_thread_does_not_wake_the_main_one():
    def send():
        pthread_sigmask(SIG_UNBLOCK, [SIGUSR1])
        time.sleep(0.1)
        kill()
        kill()
        time.sleep(0.1)
        events.append("sent")

    pthread_sigmask(SIG_BLOCK, [SIGUSR1])
    in_thread(send).join()


def a_raised_signal_stays_with_its_thread():
    def send():
        pthread_sigmask(SIG_BLOCK, [SIGUSR1])
        signal.raise_signal(SIGUSR1)
        events.append(SIGUSR1 in signal.sigpending())

    in_thread(send).join()
    events.append(SIGUSR1 in signal.sigpending())


def a_thread_waits_for_a_signal_of_the_process():
    pthread_sigmask(SIG_BLOCK, [SIGUSR1])
    thread = in_thread(lambda: events.append(signal.sigwait([SIGUSR1]).name))
    time.sleep(0.05)
    kill()
    thread.join()


def a_thread_waits_for_its_own_signal():
    pthread_sigmask(SIG_BLOCK, [SIGUSR1])
    thread = in_thread(lambda: events.append(signal.sigwait([SIGUSR1]).name))
    pthread_sigmask(SIG_UNBLOCK, [SIGUSR1])
    signal.pthread_kill(thread.ident, SIGUSR1)
    thread.join()


def a_handler_raises_after_sqlite_has_waited():
    holder, waiter = (sqlite3.connect("locked.db", timeout=0.3, isolation_level=None) for _ in range(2))
    holder.execute("BEGIN EXCLUSIVE")
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.setitimer(signal.ITIMER_REAL, 0.1)
    try:
        try:
            waiter.execute("BEGIN EXCLUSIVE")
        finally:
            time.sleep(0)
    except KeyboardInterrupt as error:
        events.append(str(error.__context__))


def observe(behavior):
    events.clear()
    signal.signal(SIGUSR1, lambda *_: events.append("handled"))
    behavior()
    pthread_sigmask(SIG_SETMASK, [])
    return events.copy()


def observe_all():
    return {name: observe(each) for name, each in globals().items() if name.startswith(("a_", "masks_"))}


SERVICE = SimpleNamespace(start=lambda _: None, connect=None, perform=lambda *_: json.dumps(observe_all()), definite=())

if __name__ == "__main__":
    print(json.dumps(observe_all()))  # noqa: T201
