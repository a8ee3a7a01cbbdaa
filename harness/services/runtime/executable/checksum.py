"""A checksum of the server's system calls, with which the determinism check sees differences that reach no client."""

from __future__ import annotations

from typing import Final
from zlib import crc32

from ..core.link import LINK
from ..linux.process import MESSAGE_HEADER, PROCESS
from ..linux.waits import CLOCK
from .frames import KEEP
from .tasks import Thread

USED_ARGUMENTS: Final = {"futex": 3, "fcntl": 2, "ioctl": 2, "prctl": 1, "clone": 2, "mremap": 4}
"""The calls whose further arguments are optional. Their registers may hold anything, such as the number of a core."""


class Checksum:
    """Sums the thread, time, arguments and result of each call, and the bytes that it wrote or sent."""

    def __init__(self) -> None:
        self._value = 0
        self._count = 0
        self._reported_count = 0
        LINK.before_wait.append(self._report)

    def add(self, thread: Thread, result: int) -> None:
        arguments = thread.arguments[: USED_ARGUMENTS.get(thread.call)]
        text = f"{thread.id} {CLOCK.now_ns} {thread.call} {arguments} {result}"
        self._value = crc32(text.encode(), self._value)
        if 0 < result < KEEP:
            self._value = crc32(_read_written(thread.call, arguments, result), self._value)
        self._count += 1

    def _report(self) -> None:
        if self._count > self._reported_count:
            self._reported_count = self._count
            LINK.effects.insert(0, ("calls", self._count, self._value))  # any other effect may end the machine


def _read_written(call: str, arguments: tuple[int, ...], size: int) -> bytes:
    if call in {"write", "pwrite64", "sendto"}:
        return PROCESS.read(arguments[1], size)
    if call in {"writev", "pwritev"}:
        address, count = arguments[1:3]
    elif call == "sendmsg":
        address, count = PROCESS.unpack(MESSAGE_HEADER, arguments[1])[2:4]
    else:
        return b""
    return PROCESS.gather(PROCESS.read_vectors(address, count))[:size]
