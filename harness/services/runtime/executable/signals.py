"""Signals. One arrives at a faulting instruction, or when a system call returns, and so always at the same place."""

from __future__ import annotations

import signal
import struct
from errno import EINTR, ESRCH

from ..linux.descriptors import OUTPUT
from ..linux.dispatch import EXECUTABLE, GO, refuse_feature, system_call
from ..linux.process import PROCESS
from ..link import LINK
from ..network.descriptors import os_error
from .tasks import KEEP, RAX, RDI, RDX, RIP, RSI, RSP, TASKS, Thread, Wait, end_process

GENERAL, FLOATING, MASK, INFO = 40, 224, 296, 304  # offsets in the frame
SA_ONSTACK, SA_RESTART, SA_NODEFER, SA_RESETHAND = 1 << 27, 1 << 28, 1 << 30, 1 << 31
DEFAULT = (0, 0, 0, 0)
IGNORED = {signal.SIGCHLD, signal.SIGURG, signal.SIGWINCH, signal.SIGCONT}
ERRORS = {signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGABRT, signal.SIGTRAP}


def next_signal(thread: Thread) -> int:
    """Return a signal that the thread must handle now, or 0."""
    while bits := (thread.pending | thread.group.pending) & ~thread.mask:
        number = (bits & -bits).bit_length()
        handler = thread.group.actions.get(number, DEFAULT)[0]
        if handler > 1 or (not handler and number not in IGNORED):
            return number
        _clear(thread, number)
    return 0


def _clear(thread: Thread, number: int) -> None:
    thread.pending &= ~(1 << number - 1)
    thread.group.pending &= ~(1 << number - 1)


def interrupt(thread: Thread, *, may_restart: bool) -> int:
    if not may_restart or not thread.group.actions.get(next_signal(thread), DEFAULT)[1] & SA_RESTART:
        return -EINTR
    TASKS.set({RIP: PROCESS.unpack("q", TASKS.frame + RIP)[0] - 2})
    return thread.call[0]


def deliver(number: int, result: int = KEEP, *, is_fault: bool = False) -> int:
    """Copy the registers to the thread's stack, and continue in its handler."""
    thread, frame = TASKS.current, TASKS.registers()
    _clear(thread, number)
    handler, flags, restorer, mask = thread.group.actions.get(number, DEFAULT)
    if handler <= 1 or thread.mask >> number - 1 & 1:
        if number in ERRORS:
            name, place = signal.Signals(number).name, LINK.locate_caller()[0]
            LINK.emit("raised", name, OUTPUT.last_message(), place, "", {"violates": "runtime-check"})
        end_process(number)
    top, (base, _, size) = struct.unpack_from("q", frame, RSP)[0] - 128, thread.signal_stack
    if flags & SA_ONSTACK and size and not base <= top < base + size:
        top = base + size
    address = (top & -64) - len(frame)
    if result != KEEP:
        struct.pack_into("q", frame, RAX, result)
    if not is_fault:
        struct.pack_into("iii4xi108x", frame, INFO, number, 0, -6, thread.group.id)
    struct.pack_into("q", frame, FLOATING, struct.unpack_from("q", frame, FLOATING)[0] - TASKS.frame + address)
    struct.pack_into("Q", frame, MASK, thread.mask)
    PROCESS.write(address - 8, struct.pack("Q", restorer) + frame)
    TASKS.set({RIP: handler, RSP: address - 8, RDI: number, RSI: address + INFO, RDX: address})
    thread.mask |= mask | (0 if flags & SA_NODEFER else 1 << number - 1)
    if flags & SA_RESETHAND:
        del thread.group.actions[number]
    return 0


@system_call("rt_sigreturn", only=EXECUTABLE)
def _return() -> int:
    frame = PROCESS.read(PROCESS.unpack("q", TASKS.frame + RSP)[0], TASKS.frame_bytes)
    TASKS.current.mask = struct.unpack_from("Q", frame, MASK)[0]
    PROCESS.write(TASKS.frame + GENERAL, frame[GENERAL:FLOATING])
    PROCESS.write(TASKS.frame + INFO, frame[INFO:])
    return KEEP


@system_call("rt_sigaction", only=EXECUTABLE)
def _set_action(number: int, new: int, old: int) -> None:
    actions = TASKS.current.group.actions
    before = actions.get(number, DEFAULT)
    if new:
        actions[number] = PROCESS.unpack("4Q", new)
    PROCESS.pack("4Q", old, *before)


@system_call("rt_sigprocmask", only=EXECUTABLE)
def _set_mask(how: int, new: int, old: int) -> None:
    before = TASKS.current.mask
    if new:
        bits = PROCESS.unpack("Q", new)[0] & ~(1 << signal.SIGKILL - 1)
        TASKS.current.mask = (before | bits, before & ~bits, bits)[how]
    PROCESS.pack("Q", old, before)


@system_call("sigaltstack", only=EXECUTABLE)
def _set_stack(new: int, old: int) -> None:
    before = TASKS.current.signal_stack
    if new:
        stack = PROCESS.unpack("Qiq", new)
        TASKS.current.signal_stack = (0, 2, 0) if stack[1] & 2 else stack
    PROCESS.pack("Qiq", old, *before)


def _send(targets: list, number: int) -> None:
    if not targets:
        raise os_error(ESRCH)
    targets[0].pending |= 1 << number >> 1


@system_call("kill", only=EXECUTABLE)
def _kill(process: int, number: int) -> None:
    _send([each.group for each in TASKS.threads if each.group.id == process], number)


@system_call("tgkill", only=EXECUTABLE)
def _kill_thread(_: int, thread: int, number: int) -> None:
    _send([each for each in TASKS.threads if each.id == thread], number)


@system_call("pause", only=EXECUTABLE)
def _pause() -> None:
    raise Wait(bool, int)
