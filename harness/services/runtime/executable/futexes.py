"""Futexes, as on a kernel without priority inheritance."""

from __future__ import annotations

from collections.abc import Hashable
from contextlib import suppress
from errno import EAGAIN, EINTR, EINVAL, ENOSYS, ETIMEDOUT
from typing import Final

from ..linux.dispatch import EXECUTABLE, refuse_feature, system_call
from ..linux.memory_maps import identify_shared
from ..linux.process import PROCESS
from ..linux.waits import NEVER, Wait, never_ready, read_deadline
from .frames import RESTART
from .tasks import TASKS, Thread

WAIT: Final = 0
WAKE: Final = 1
REQUEUE: Final = 3
CMP_REQUEUE: Final = 4
WAKE_OP: Final = 5
WAIT_BITSET: Final = 9
WAKE_BITSET: Final = 10
PRIVATE: Final = 128
REALTIME: Final = 256
ALL_BITS: Final = 0xFFFF_FFFF
FUTEX_BYTES: Final = 4

HAS_WAITERS: Final = 1 << 31
OWNER_DIED: Final = 1 << 30
OWNER_BITS: Final = OWNER_DIED - 1
ROBUST_MUTEXES_MAX: Final = 2048

_queues: Final[dict[Hashable, list[Thread]]] = {}
"""The waiting threads of each futex that has any, oldest first."""


def _identify(address: int, operation: int = 0) -> Hashable:
    shared = None if operation & PRIVATE else identify_shared(address)
    return shared or (PROCESS.connection.memory, address)


def _read(address: int) -> int:
    return int.from_bytes(PROCESS.read(address, FUTEX_BYTES), "little")


def _list_waiters(futex: Hashable, bitset: int = ALL_BITS) -> list[Thread]:
    return [thread for thread in _queues.get(futex, ()) if thread.futex_bitset & bitset]


def _enqueue(thread: Thread, futex: Hashable) -> None:
    thread.futex = futex
    _queues.setdefault(futex, []).append(thread)


def _dequeue(thread: Thread) -> bool:
    """Take a thread out of the queue of its futex, and return whether it was in one."""
    if thread.futex is None:
        return False
    queue = _queues[thread.futex]
    queue.remove(thread)
    if not queue:
        del _queues[thread.futex]
    thread.futex = None
    return True


def _wake(futex: Hashable, limit: int, bitset: int = ALL_BITS) -> int:
    woken = _list_waiters(futex, bitset)[:limit]
    for thread in woken:
        _dequeue(thread)
        thread.until_ns = 0
    return len(woken)


def _wait(futex: Hashable, bitset: int, until_ns: int) -> Wait:
    """Return a wait that `_wake` ends. Most threads of a server are in one, so the scheduler does not poll them."""
    thread = TASKS.current
    thread.futex_bitset = bitset
    _enqueue(thread, futex)

    def finish() -> int:
        return -ETIMEDOUT if _dequeue(thread) else 0

    def on_signal() -> int:
        if not _dequeue(thread):  # it was woken first
            return 0
        return RESTART if until_ns == NEVER else -EINTR

    return Wait(never_ready, finish, until_ns, on_signal=on_signal)


def _requeue(futex: Hashable, target: Hashable, limit: int) -> int:
    moved = _list_waiters(futex)[:limit]
    for thread in moved:
        _dequeue(thread)
        _enqueue(thread, target)
    return len(moved)


@system_call("futex", only=EXECUTABLE)
def _futex(address: int, operation: int, value: int, timeout: int, target: int, extra: int) -> int:
    command = operation & ~(PRIVATE | REALTIME)
    bitset = extra if command in {WAIT_BITSET, WAKE_BITSET} else ALL_BITS
    if address % FUTEX_BYTES or not bitset:
        return -EINVAL
    futex = _identify(address, operation)
    if command in {WAKE, WAKE_BITSET}:
        return _wake(futex, max(value, 1), bitset)
    if command in {WAIT, WAIT_BITSET}:
        until_ns = read_deadline(timeout, is_absolute=command == WAIT_BITSET, is_wall=bool(operation & REALTIME))
        if _read(address) != value:
            return -EAGAIN
        raise _wait(futex, bitset, until_ns)
    if command in {REQUEUE, CMP_REQUEUE}:
        if command == CMP_REQUEUE and _read(address) != extra:
            return -EAGAIN
        limit = timeout & ALL_BITS  # these commands pass a count in place of the timeout
        return _wake(futex, value) + _requeue(futex, _identify(target, operation), limit)
    if command == WAKE_OP:
        refuse_feature("futex with FUTEX_WAKE_OP")
    return -ENOSYS


@system_call("set_tid_address", only=EXECUTABLE)
def _set_id_address(address: int) -> int:
    TASKS.current.id_address = address
    return TASKS.current.id


@system_call("set_robust_list", only=EXECUTABLE)
def _set_robust_list(address: int) -> None:
    TASKS.current.robust_list = address


def release_futexes(thread: Thread) -> None:
    """Wake those that wait for the end of a thread of the running process, or for its robust mutexes."""
    _dequeue(thread)
    with suppress(OSError):  # the thread may have unmapped its own stack
        for address in _list_robust_mutexes(thread.robust_list):
            state = _read(address)
            if state & OWNER_BITS == thread.id:
                PROCESS.pack("I", address, state & HAS_WAITERS | OWNER_DIED)
            if state & OWNER_BITS in {0, thread.id}:  # it may have ended between unlocking and waking
                _wake(_identify(address), 1)
    with suppress(OSError):
        PROCESS.pack("i", thread.id_address, 0)
        _wake(_identify(thread.id_address), 1)


def _list_robust_mutexes(head: int) -> list[int]:
    if not head:
        return []
    entry, offset, in_progress = PROCESS.unpack("qqq", head)
    entries = [in_progress] if in_progress else []
    while entry != head and len(entries) < ROBUST_MUTEXES_MAX:
        entries.append(entry)
        (entry,) = PROCESS.unpack("q", entry)
    return [each + offset for each in entries]
