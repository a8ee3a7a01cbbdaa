"""The main loop: it answers the system calls of one thread at a time, and lets the seed choose the next."""

from __future__ import annotations

import os
import struct
from _socket import MSG_NOSIGNAL
from errno import EINVAL, EPIPE
from pathlib import Path
from random import Random
from signal import SIGPIPE, SIGQUIT
from typing import NoReturn

from ..errors import refuse
from ..linux.descriptors import add, open_output
from ..linux.files import DiskFile
from ..linux.paths import mount
from ..linux.process import PROCESS, RETURN, Blocked, ServerEnded
from ..linux.dispatch import EXECUTABLE, decode, perform
from ..linux.startup import start as start_calls
from ..linux.table import NAMES
from ..link import LINK
from ..scheduler import SCHEDULER
from ..syncs import JOURNAL
from . import libc, waits  # noqa: F401  # they register their system calls
from .loader import load
from .signals import INFO, deliver, interrupt, next_signal
from .tasks import KEEP, NEVER, RIP, RSP, TASKS, Thread, Wait

RESUME, SPIN, PREEMPT, FAULT = 1, (1 << 16) + 1, (1 << 16) + 2, (1 << 16) + 8
CALLS_MAX, BUSY_NS = 1_000, 1_000_000
"""After so many calls without a wait, so much time passes."""

STALL_RATES, STALLS_NS = (0.0, 0.01, 0.05), (0, 0, 200_000, 2_000_000)
ARRIVAL_STALL_RATES, ARRIVAL_STALLS_NS = (0.0, 0.25, 0.75), (1_000_000, 1_000_000, 8_000_000)
"""As a Go server does, one may wait when data arrives, and then handle all that came together."""


def run_server(here: Path) -> NoReturn:
    JOURNAL.sees_all_writes = True
    LINK.locate_caller = lambda: [os.path.basename(LINK.executable_command[1][0])]
    LINK.emit("approximated", "threads switched only at system calls and a few atomic instructions, so races may go unnoticed")
    try:
        start_calls(here, EXECUTABLE)
        TASKS.start()
        if PROCESS.unpack("16xq", PROCESS.scratch)[0]:
            LINK.emit("approximated", "this processor cannot hide its random numbers from the server")
        with SCHEDULER.frozen():
            start, stack = load(*LINK.executable_command)
            PROCESS.write(TASKS.frame + 40, bytes(RSP - 40))
            TASKS.set({RIP: start, RSP: stack})
            _Server().run()
    except ServerEnded:
        LINK.end("refused", "the server was ended from outside the simulation, or seccomp is not available")


def _on_fault() -> int:
    number = PROCESS.unpack("i", TASKS.frame + INFO)[0]
    if number == SIGQUIT:  # from the watchdog
        refuse("a loop without a system call", "if it polls, add a sleep to it")
    return deliver(number, is_fault=True)


def _stall(duration_ns: int) -> None:
    TASKS.current.stalled_ns = TASKS.now_ns + duration_ns
    raise Blocked(lambda: True, lambda: KEEP)


class _Server:
    def __init__(self) -> None:
        self._rng = Random(LINK.seed)
        self._stall_rate, self._calls = self._rng.choice(STALL_RATES), 0
        self._arrival_stall_rate = self._rng.choice(ARRIVAL_STALL_RATES)
        self._handlers = {FAULT: _on_fault, SPIN: lambda: _stall(0), PREEMPT: lambda: _stall(30_000_000)}

    def run(self) -> NoReturn:
        result = 0
        while True:
            thread = TASKS.current
            reply = (RESUME, 0) if result == KEEP else (RETURN, result)
            has_received = NAMES.get(thread.call[0]) == "recvfrom" and result > 0
            atomics = self._rng.randint(1, 6) if has_received and self._rng.random() < self._arrival_stall_rate / 3 else 0
            number, TASKS.now_ns, *words = PROCESS.reply(*reply, TASKS.now_ns, LINK.wall_offset_ns, thread.pointer, atomics)
            thread.call = number, words
            self._calls += 1
            if self._calls > CALLS_MAX:
                thread.stalled_ns = TASKS.now_ns + BUSY_NS
                self._switch()
            elif len(TASKS.threads) > 1 and self._rng.random() < self._stall_rate:
                thread.stalled_ns = LINK.now_ns + self._rng.choice(STALLS_NS)
                self._switch()
            while (result := self._step(TASKS.current)) is None:
                self._switch()

    def _step(self, thread: Thread) -> int | None:
        """Make or continue the thread's call. Return its result, or None if the thread waits."""
        try:
            result = self._call(thread)
            thread.futex = None
            return deliver(number, result) if (number := next_signal(thread)) else result
        except Blocked as blocked:
            thread.blocked = blocked.with_traceback(None)
            return None

    def _call(self, thread: Thread) -> int:
        (number, arguments), blocked, thread.blocked = thread.call, thread.blocked, None
        try:
            if blocked and not _has_ended(blocked):
                return interrupt(thread, may_restart=not isinstance(blocked, Wait))
            if blocked and blocked.resume and (result := blocked.resume()) is not None:
                return result
            if number in self._handlers:
                return self._handlers[number]()
            name = NAMES.get(number, str(number))
            if (result := perform(name, decode(name, arguments))) == -EPIPE:
                raise BrokenPipeError(EPIPE, "")
            return result
        except OSError as error:
            flags = {"sendto": arguments[3], "sendmsg": arguments[2]}.get(NAMES.get(number), 0)
            if error.errno == EPIPE and not flags & MSG_NOSIGNAL:
                thread.pending |= 1 << SIGPIPE - 1
            return -(error.errno or EINVAL)
        except (ValueError, OverflowError, struct.error):
            return -EINVAL

    def _switch(self) -> None:
        while not (ready := [each for each in TASKS.threads if _can_run(each)]):
            until_ns = min(
                each.stalled_ns if each.stalled_ns > LINK.now_ns else getattr(each.blocked, "until_ns", NEVER)
                for each in TASKS.threads
            )
            LINK.exchange(None if until_ns == NEVER else max(until_ns, LINK.now_ns + 1_000))
            if LINK.now_ns < until_ns and self._rng.random() < self._arrival_stall_rate and any(map(_can_run, TASKS.threads)):
                end_ns = LINK.now_ns + self._rng.choice(ARRIVAL_STALLS_NS)
                while LINK.now_ns < end_ns:
                    LINK.exchange(end_ns)
            self._calls, TASKS.now_ns = 0, max(TASKS.now_ns, LINK.now_ns)
        TASKS.switch(self._rng.choice(ready))


def _has_ended(blocked: Blocked) -> object:
    return blocked.is_ready() or getattr(blocked, "until_ns", NEVER) <= LINK.now_ns


def _can_run(thread: Thread) -> object:
    blocked = thread.blocked
    if thread.stalled_ns > LINK.now_ns:
        return False
    return not blocked or _has_ended(blocked) or (next_signal(thread) and (isinstance(blocked, Wait) or not blocked.resume))
