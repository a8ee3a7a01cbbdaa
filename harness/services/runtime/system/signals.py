"""Signals, alarms and abrupt exits. A machine has one process. Only SIGTERM may come from outside.

No real signal is sent. As on Linux, each thread has a mask, and a signal for the process goes to a thread that does not
block it, preferably the main one. As in CPython, a handler runs in the main thread, which stops waiting for that only if
it took the signal itself. The interrupted call continues unless the handler raises. For C code, see `c_calls`.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found]  # it has no stub
import _thread
import errno
import os
import signal
import sys
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Any, Final, NoReturn

from ..core.c_calls import CARRIER, DUE_HANDLERS
from ..core.errors import caller_location, refuse, refusing
from ..core.imports import note_machine_dependence
from ..core.link import LINK
from ..core.patching import patch
from ..core.scheduler import SCHEDULER, Thread, step, wait

UNCATCHABLE: Final = frozenset({signal.SIGKILL, signal.SIGSTOP})
IGNORED_BY_DEFAULT: Final = frozenset({signal.SIGCHLD, signal.SIGCONT, signal.SIGURG, signal.SIGWINCH})
STOPPING: Final = frozenset({signal.SIGSTOP, signal.SIGTSTP, signal.SIGTTIN, signal.SIGTTOU})
NAMES: Final = {each.value: each.name for each in signal.Signals}


def _end(message: str, location: str | None = None) -> NoReturn:
    LINK.end("crashed", "ProcessExit", message, location or caller_location())


def _exit(status: int) -> NoReturn:
    LINK.emit("exit_status", int(status))
    _end(f"os._exit({status}) was called")


def _require_main_thread(call: str) -> None:
    if SCHEDULER.current is not SCHEDULER.main:
        raise ValueError(f"{call} only works in main thread of the main interpreter")


def _spawn_sender(body: Callable[[], object]) -> None:
    """Start a thread that stands for the kernel, and so takes no signal."""
    SCHEDULER.spawn(body).blocked_signals = frozenset(range(signal.NSIG))


class _Signals:
    """The handlers of the process, and the signals that are pending because all its threads block them."""

    def __init__(self) -> None:
        self._handlers: dict[int, Any] = {signal.SIGINT: signal.default_int_handler, signal.SIGPIPE: _signal.SIG_IGN}
        self._wakeup_descriptor = -1
        self._pending: set[int] = set()

    def get_handler(self, number: int) -> Any:
        if not 0 < number < signal.NSIG:
            raise ValueError("signal number out of range")
        return self._handlers.get(number, _signal.SIG_DFL)

    def set_handler(self, number: int, handler: Any) -> Any:
        _require_main_thread("signal")
        previous = self.get_handler(number)
        if not callable(handler) and handler not in {signal.SIG_DFL, signal.SIG_IGN}:
            raise TypeError("signal handler must be signal.SIG_IGN, signal.SIG_DFL, or a callable object")
        if number in UNCATCHABLE:
            raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))
        self._handlers[number] = handler
        return previous

    def set_wakeup_fd(self, descriptor: int, **_: object) -> int:
        _require_main_thread("set_wakeup_fd")
        previous, self._wakeup_descriptor = self._wakeup_descriptor, descriptor
        return previous

    def set_mask(self, how: int, numbers: Iterable[int]) -> set[int]:
        thread = SCHEDULER.current
        previous = thread.blocked_signals
        given = frozenset(numbers) - UNCATCHABLE
        masks: dict[int, frozenset[int]] = {signal.SIG_BLOCK: previous | given, signal.SIG_UNBLOCK: previous - given}
        thread.blocked_signals = masks.get(how, given)
        while unblocked := self.list_pending() - thread.blocked_signals:
            self.send_to(thread, self._take(min(unblocked)))
        return set(previous)

    def list_pending(self) -> set[int]:
        return SCHEDULER.current.pending_signals | self._pending

    def _take(self, number: int) -> int:
        """Remove a signal that is pending for the running thread, and return it."""
        own = SCHEDULER.current.pending_signals
        (own if number in own else self._pending).remove(number)
        return number

    def send(self, number: int, location: str | None = None) -> None:
        """Send a signal to the process."""
        for thread in SCHEDULER.threads:
            if number not in thread.blocked_signals or number in thread.awaited_signals - thread.pending_signals:
                self.send_to(thread, number, location)
                return
        self._pending.add(number)

    def send_to(self, thread: Thread, number: int, location: str | None = None) -> None:
        if number == 0:
            return
        handler = self.get_handler(number)
        if number in thread.blocked_signals or (number in thread.awaited_signals and callable(handler)):
            thread.pending_signals.add(number)
        elif callable(handler):
            self.schedule_handler(thread, number)
        elif handler == signal.SIG_DFL and number in STOPPING:
            refuse(f"stopping the process with {NAMES[number]}", "use the fault `pause`")
        elif handler == signal.SIG_DFL and number not in IGNORED_BY_DEFAULT:
            _end(f"the process was ended by {NAMES.get(number, f'signal {number}')}", location)

    def schedule_handler(self, taker: Thread, number: int) -> None:
        if self._wakeup_descriptor != -1:
            with suppress(OSError):
                os.write(self._wakeup_descriptor, bytes([number]))
        DUE_HANDLERS[number] = partial(self._handle, int(number))
        SCHEDULER.interrupt(taker)

    def _handle(self, number: int) -> None:
        if callable(handler := self._handlers[number]):
            handler(number, sys._getframe())

    def pause(self) -> None:
        thread = SCHEDULER.current
        before = thread.interruptions
        wait(lambda: thread.interruptions > before)

    def wait_for(self, numbers: Iterable[int]) -> int:
        thread = SCHEDULER.current
        wanted = thread.awaited_signals = frozenset(numbers) - UNCATCHABLE
        try:
            wait(lambda: wanted & (thread.pending_signals | self._pending))
        finally:
            thread.awaited_signals = frozenset()
        return self._take(min(wanted & self.list_pending()))


class _Alarm:
    """The real-time interval timer. Each setting starts a thread, which ends at the next setting."""

    def __init__(self) -> None:
        self._settings = 0
        self._due_s = self._interval_s = 0.0

    def get(self, which: int) -> tuple[float, float]:
        if which != signal.ITIMER_REAL:
            refuse("a timer of CPU time", "use signal.ITIMER_REAL, or turn the profiler off")
        return max(0.0, self._due_s - step() / 1e9), self._interval_s

    def set(self, which: int, delay_s: float, interval_s: float = 0.0) -> tuple[float, float]:
        previous = self.get(which)
        note_machine_dependence("sets a timer")
        self._settings += 1
        self._due_s, self._interval_s = (step() / 1e9 + delay_s, interval_s) if delay_s else (0.0, 0.0)
        if delay_s:
            _spawn_sender(partial(self._ring, self._settings, delay_s, caller_location()))
        return previous

    def set_seconds(self, seconds: int) -> int:
        remaining_s = self.set(signal.ITIMER_REAL, seconds)[0]
        return max(1, round(remaining_s)) if remaining_s else 0

    def _ring(self, setting: int, delay_s: float, location: str) -> None:
        while delay_s and not wait(lambda: self._settings != setting, delay_s):
            delay_s = self._interval_s
            self._due_s += delay_s
            _SIGNALS.send(signal.SIGALRM, location)


_SIGNALS: Final = _Signals()


def _kill(pid: int, number: int) -> None:
    if abs(pid) in {0, os.getpid()}:
        _SIGNALS.send(number)
    elif pid != os.getppid():
        raise ProcessLookupError(errno.ESRCH, os.strerror(errno.ESRCH))


def _kill_thread(ident: int, number: int) -> None:
    """Replace `pthread_kill`. As in glibc, it has no effect on a thread that has ended."""
    if thread := next((each for each in SCHEDULER.threads if each.ident == ident), None):
        _SIGNALS.send_to(thread, number)


def _interrupt_main(number: int = signal.SIGINT) -> None:
    if callable(_SIGNALS.get_handler(number)):
        _SIGNALS.schedule_handler(SCHEDULER.main, number)


def _on_terminate() -> None:
    LINK.has_sigterm = True
    # The handler of an event must not run the user's code, so a thread sends the signal.
    _spawn_sender(partial(_SIGNALS.send, LINK.stop_signal))


def install() -> None:
    alarm = _Alarm()
    LINK.handlers["terminate"] = _on_terminate
    signal.signal(CARRIER, lambda *_: SCHEDULER.run_handlers())
    patch(
        _signal,
        signal=_SIGNALS.set_handler,
        getsignal=_SIGNALS.get_handler,
        set_wakeup_fd=_SIGNALS.set_wakeup_fd,
        siginterrupt=lambda *_: None,
        raise_signal=lambda number: _SIGNALS.send_to(SCHEDULER.current, number),
        pthread_kill=_kill_thread,
        pthread_sigmask=_SIGNALS.set_mask,
        sigpending=_SIGNALS.list_pending,
        pause=_SIGNALS.pause,
        sigwait=_SIGNALS.wait_for,
        sigwaitinfo=refusing("signal.sigwaitinfo()", "use signal.sigwait()"),
        sigtimedwait=refusing("signal.sigtimedwait()", "use signal.sigwait() or a handler"),
        pidfd_send_signal=refusing("signal.pidfd_send_signal()", "use os.kill()"),
        alarm=alarm.set_seconds,
        setitimer=alarm.set,
        getitimer=alarm.get,
    )
    patch(_thread, interrupt_main=_interrupt_main)
    patch(os, kill=_kill, killpg=_kill, getpgrp=os.getpid, getpgid=lambda _: os.getpid())
    patch(os, _exit=_exit, abort=lambda: _end("os.abort() was called"))
