"""Runs signal handlers. A signal arrives at a fault or at the end of a system call, and so at the same place in each run."""

from __future__ import annotations

import signal
import struct
from contextlib import suppress
from errno import EINTR, EINVAL, ENOMEM, EPERM
from typing import Final

from ..linux.dispatch import EXECUTABLE, refuse_feature, system_call
from ..linux.ending import name_signal
from ..linux.process import PROCESS, Blocked
from ..linux.system import STACK_BYTES
from ..linux.waits import Wait
from ..network.descriptors import os_error
from . import frames
from .failures import RUNTIME_ERRORS
from .frames import FLOATING_POINTER, INFO, KEEP, REGISTERS, RESTART, RIP, RSP, STUB, WORD, Frame
from .processes import end_process
from .signals import BLOCKABLE, SIGNAL_INFO, action_of, bit_of, find_signal, has_handler, read_mask, remove_pending
from .tasks import TASKS, Fault, Thread

SA_ONSTACK: Final = 1 << 27
SA_RESTART: Final = 1 << 28
SA_NODEFER: Final = 1 << 30
SA_RESETHAND: Final = 1 << 31
SS_ONSTACK: Final = 1
SS_DISABLE: Final = 2
STACK_LAYOUT: Final = "PiN"
STACK_BYTES_MIN: Final = 2048

RED_ZONE_BYTES: Final = 128
FRAME_ALIGNMENT: Final = 64
CALL_INSTRUCTION_BYTES: Final = 2
STOPPING: Final = frozenset({signal.SIGSTOP, signal.SIGTSTP, signal.SIGTTIN, signal.SIGTTOU})


def is_interrupted(thread: Thread) -> bool:
    """Return whether a signal ends the thread's wait; see `linux.waits`."""
    pending = find_signal(thread)
    if pending is None:
        return False
    if not has_handler(thread.process, pending.number):
        return True
    blocked = thread.blocked
    return isinstance(blocked, Wait) or (isinstance(blocked, Blocked) and not blocked.resume)


def end_if_killed(thread: Thread) -> None:
    """End the process if the thread's next signal has no handler."""
    pending = find_signal(thread)
    if pending and not has_handler(thread.process, pending.number):
        if pending.number in STOPPING:
            refuse_feature(f"stopping a process with {name_signal(pending.number)}")
        end_process(pending.number)


def deliver_signals(thread: Thread, result: int) -> int:
    """Act on the pending signals at the end of a call, and return the result for the stub."""
    while pending := find_signal(thread):
        end_if_killed(thread)
        remove_pending(thread, pending)
        frame = STUB.read_frame()
        if result == RESTART and action_of(thread.process, pending.number).flags & SA_RESTART:
            frame.set(RIP, frame.get(RIP) - CALL_INSTRUCTION_BYTES)  # the frame still has the number of the call
        elif result == RESTART:
            frame.set(frames.RAX, -EINTR)
        elif result != KEEP:
            frame.set(frames.RAX, result)
        SIGNAL_INFO.pack_into(frame, INFO, *pending)
        _enter_handler(thread, pending.number, frame)
        result = KEEP
    return result


def deliver_fault() -> int:
    """Act on the real signal that an instruction has caused. It can be neither blocked nor ignored."""
    thread = TASKS.current
    frame = STUB.read_frame()
    number = SIGNAL_INFO.unpack_from(frame, INFO)[0]
    instruction = frame.get(RIP)
    if not has_handler(thread.process, number) or thread.mask & bit_of(number):
        thread.fault = Fault(number, instruction)
        end_process(number)
    if not thread.fault:
        address = _place_frame(thread, number, frame)
        bottom = thread.signal_stack.start if address in thread.signal_stack else address - STACK_BYTES
        thread.fault = Fault(number, instruction, range(bottom, address + 1))
    _enter_handler(thread, number, frame)
    return KEEP


def forget_recovered_fault(thread: Thread) -> None:
    """Forget the thread's fault if it has left the handler without returning, as with `siglongjmp`."""
    if thread.fault and STUB.read_frame().get(RSP) not in thread.fault.handler_stack:
        thread.fault = None


def _place_frame(thread: Thread, number: int, frame: Frame) -> int:
    """Return the address at which the frame is saved for a handler."""
    top = frame.get(RSP) - RED_ZONE_BYTES
    if action_of(thread.process, number).flags & SA_ONSTACK and thread.signal_stack and top not in thread.signal_stack:
        top = thread.signal_stack.stop
    return top - top % FRAME_ALIGNMENT - len(frame)


def _enter_handler(thread: Thread, number: int, frame: Frame) -> None:
    """Save the frame on the thread's stack, where the handler may inspect and change it."""
    action = action_of(thread.process, number)
    address = _place_frame(thread, number, frame)

    saved = Frame(frame)
    if floating := frame.get(FLOATING_POINTER):
        saved.set(FLOATING_POINTER, floating - STUB.frame_address + address)
    struct.pack_into("Q", saved, frames.MASK, thread.mask if thread.saved_mask is None else thread.saved_mask)
    struct.pack_into(STACK_LAYOUT, saved, frames.SIGNAL_STACK, *_describe_stack(thread, frame))
    _push(address - WORD.size, WORD.pack(action.restorer) + saved)

    frame.enter(action.handler, address - WORD.size)
    frame.set(frames.RDI, number)
    frame.set(frames.RSI, address + INFO)
    frame.set(frames.RDX, address)
    frame.set(frames.RAX, 0)
    STUB.write_frame(frame)

    thread.saved_mask = None
    thread.mask |= action.mask & BLOCKABLE
    if not action.flags & SA_NODEFER:
        thread.mask |= bit_of(number)
    if action.flags & SA_RESETHAND:
        del thread.process.actions[number]


def _push(address: int, data: bytes) -> None:
    """Write to a stack, or end the process if the stack has overflowed."""
    with suppress(OSError):
        if PROCESS.write(address, data) == len(data):
            return
    end_process(signal.SIGSEGV)


@system_call("rt_sigreturn", only=EXECUTABLE)
def _return_from_handler() -> int:
    frame = STUB.read_frame()
    address = frame.get(RSP)
    saved = Frame(PROCESS.read(address, len(frame)))
    frame[REGISTERS:FLOATING_POINTER] = saved[REGISTERS:FLOATING_POINTER]
    frame[INFO:] = saved[INFO:]
    if not saved.get(FLOATING_POINTER):
        frame.set(FLOATING_POINTER, 0)
    STUB.write_frame(frame)
    thread = TASKS.current
    thread.mask = read_mask(address + frames.MASK)
    pending = find_signal(thread)
    if not pending or pending.number not in RUNTIME_ERRORS:  # a handler that only reports a fault raises it again
        forget_recovered_fault(thread)
    return KEEP


def _describe_stack(thread: Thread, frame: Frame) -> tuple[int, int, int]:
    """Return the fields of the `stack_t` for the thread's alternate stack."""
    stack = thread.signal_stack
    if not stack:
        return 0, SS_DISABLE, 0
    return stack.start, SS_ONSTACK if frame.get(RSP) in stack else 0, len(stack)


@system_call("sigaltstack", only=EXECUTABLE)
def _set_stack(new: int, old: int) -> None:
    thread = TASKS.current
    frame = STUB.read_frame()
    before = _describe_stack(thread, frame)
    if new:
        start, flags, size = PROCESS.unpack(STACK_LAYOUT, new)
        if frame.get(RSP) in thread.signal_stack:
            raise os_error(EPERM)
        if flags not in {0, SS_ONSTACK, SS_DISABLE}:
            raise os_error(EINVAL)
        if flags == SS_DISABLE:
            size = 0
        elif size < STACK_BYTES_MIN:
            raise os_error(ENOMEM)
        thread.signal_stack = range(start, start + size)
    PROCESS.pack(STACK_LAYOUT, old, *before)
