"""Sending, blocking and waiting for signals. They are entries in lists, and never reach Linux; `delivery` acts on them."""

from __future__ import annotations

import signal
import struct
from errno import EAGAIN, EINVAL, EPERM, ESRCH
from select import POLLIN
from typing import Final, NoReturn

from ..core.link import LINK
from ..linux.dispatch import EXECUTABLE, system_call
from ..linux.process import PROCESS
from ..linux.waits import Wait, never_ready, read_deadline, wait_until
from ..network.descriptors import File, os_error
from .tasks import INIT_ID, TASKS, Action, Process, Signal, Thread

FIRST_QUEUED: Final = 32
"""The first real-time signal. A lower one is pending at most once."""

SIGNAL_MAX: Final = 64
IGNORED_BY_DEFAULT: Final = frozenset({signal.SIGCHLD, signal.SIGURG, signal.SIGWINCH, signal.SIGCONT})

SI_USER: Final = 0
SI_TKILL: Final = -6
SIGNAL_INFO: Final = struct.Struct("i4xi4xiIq96x")
ACTION_LAYOUT: Final = "qqqQ"


def bit_of(number: int) -> int:
    return 1 << (number - 1)


BLOCKABLE: Final = ~(bit_of(signal.SIGKILL) | bit_of(signal.SIGSTOP))
DEFAULT_ACTION: Final = Action()

SIGNAL_FILES: Final[list[File]] = []
"""The open files of `signalfd`, whose events depend on the pending signals."""


def action_of(process: Process, number: int) -> Action:
    return process.actions.get(number, DEFAULT_ACTION)


def has_handler(process: Process, number: int) -> bool:
    return action_of(process, number).handler not in {signal.SIG_DFL, signal.SIG_IGN}


def _is_ignored(process: Process, number: int) -> bool:
    handler = action_of(process, number).handler
    return handler == signal.SIG_IGN or (handler == signal.SIG_DFL and number in IGNORED_BY_DEFAULT)


def send(target: Thread | Process, sent: Signal) -> None:
    """Make a signal pending, unless it is 0, or the target ignores it or has ended."""
    if not 0 <= sent.number <= SIGNAL_MAX:
        raise os_error(EINVAL)
    threads = [target] if isinstance(target, Thread) else target.threads
    if not sent.number or not threads:
        return
    if _is_ignored(threads[0].process, sent.number) and not threads[0].mask & bit_of(sent.number):
        return
    if sent.number >= FIRST_QUEUED or all(each.number != sent.number for each in target.pending):
        target.pending.append(sent)
        target.pending.sort(key=lambda each: each.number)
        for file in SIGNAL_FILES:
            file.update(POLLIN)


def find_signal(thread: Thread) -> Signal | None:
    """Return the signal that the thread must act on, or None. Discard the ignored signals that it has unblocked."""
    process = thread.process
    for pending in list_pending(thread, ~thread.mask):
        if _is_ignored(process, pending.number):
            remove_pending(thread, pending)
        elif pending in thread.pending or not has_handler(process, pending.number):
            return pending
        else:
            # Like Linux, prefer the main thread for the signals of a process.
            willing = (each for each in process.threads if not each.mask & bit_of(pending.number))
            if thread is next(willing):
                return pending
    return None


def list_pending(thread: Thread, wanted: int) -> list[Signal]:
    """Return the signals of a thread and of its process that are in a mask."""
    return [each for each in thread.pending + thread.process.pending if wanted & bit_of(each.number)]


def remove_pending(thread: Thread, pending: Signal) -> None:
    owner = thread if pending in thread.pending else thread.process
    owner.pending.remove(pending)
    for file in SIGNAL_FILES:
        file.update()


def read_mask(address: int) -> int:
    return int(PROCESS.unpack("Q", address)[0]) & BLOCKABLE


@system_call("rt_sigaction", only=EXECUTABLE)
def _set_action(number: int, new: int, old: int) -> None:
    if not 0 < number <= SIGNAL_MAX or (new and not bit_of(number) & BLOCKABLE):
        raise os_error(EINVAL)
    process = TASKS.current.process
    before = action_of(process, number)
    if new:
        process.actions[number] = Action(*PROCESS.unpack(ACTION_LAYOUT, new))
        if _is_ignored(process, number):
            for thread in process.threads:
                for pending in list_pending(thread, bit_of(number)):
                    remove_pending(thread, pending)
    PROCESS.pack(ACTION_LAYOUT, old, *before)


@system_call("rt_sigprocmask", only=EXECUTABLE)
def _set_mask(how: int, new: int, old: int) -> None:
    thread = TASKS.current
    before = thread.mask
    if new:
        mask = read_mask(new)
        match how:
            case signal.SIG_BLOCK:
                thread.mask |= mask
            case signal.SIG_UNBLOCK:
                thread.mask &= ~mask
            case signal.SIG_SETMASK:
                thread.mask = mask
            case _:
                raise os_error(EINVAL)
    PROCESS.pack("Q", old, before)


@system_call("rt_sigpending", only=EXECUTABLE)
def _get_pending(address: int) -> None:
    bits = {bit_of(each.number) for each in list_pending(TASKS.current, TASKS.current.mask)}
    PROCESS.pack("Q", address, sum(bits))


@system_call("kill", only=EXECUTABLE)
def _kill(selector: int, number: int) -> None:
    if LINK.image and selector == -TASKS.first.id:  # in Docker that process is 1, so `kill -$$` spares it
        targets = [each for each in TASKS.select(-1) if each is not TASKS.first]
    else:
        targets = TASKS.select(selector)
    if not targets:
        raise os_error(EPERM if selector == INIT_ID else ESRCH)
    for target in targets:
        send(target, Signal(number, SI_USER, PROCESS.id))


def _find_target(process_id: int, thread_id: int) -> Thread:
    if process_id <= 0 or thread_id <= 0:
        raise os_error(EINVAL)
    thread = TASKS.find_thread(thread_id)
    if thread.process.id != process_id:
        raise os_error(ESRCH)
    return thread


@system_call("tgkill", only=EXECUTABLE)
def _kill_thread(process_id: int, thread_id: int, number: int) -> None:
    send(_find_target(process_id, thread_id), Signal(number, SI_TKILL, PROCESS.id))


@system_call("tkill", only=EXECUTABLE)
def _kill_any_thread(thread_id: int, number: int) -> None:
    _kill_thread(TASKS.find_thread(thread_id).process.id, thread_id, number)


def _read_signal(number: int, address: int) -> Signal:
    return Signal(number, *PROCESS.unpack(SIGNAL_INFO.format, address)[1:])


@system_call("rt_sigqueueinfo", only=EXECUTABLE)
def _queue(process_id: int, number: int, address: int) -> None:
    send(TASKS.find_process(process_id), _read_signal(number, address))


@system_call("rt_tgsigqueueinfo", only=EXECUTABLE)
def _queue_for_thread(process_id: int, thread_id: int, number: int, address: int) -> None:
    send(_find_target(process_id, thread_id), _read_signal(number, address))


@system_call("pause", only=EXECUTABLE)
def _pause() -> NoReturn:
    raise Wait(never_ready, None)


@system_call("rt_sigsuspend", only=EXECUTABLE)
def _suspend(address: int) -> NoReturn:
    raise Wait(never_ready, None, mask=read_mask(address))


@system_call("rt_sigtimedwait", only=EXECUTABLE)
def _wait_for_signal(mask_address: int, info_address: int, timeout: int) -> int:
    thread = TASKS.current
    wanted = read_mask(mask_address)

    def take() -> int:
        pending = list_pending(thread, wanted)
        if not pending:
            return -EAGAIN
        remove_pending(thread, pending[0])
        PROCESS.pack(SIGNAL_INFO.format, info_address, *pending[0])
        return pending[0].number

    return wait_until(lambda: list_pending(thread, wanted), take, read_deadline(timeout))
