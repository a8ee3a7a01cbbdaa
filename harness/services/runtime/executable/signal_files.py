"""`signalfd`. A file stays with the thread that set its mask, whereas on Linux it has the signals of its reader."""

from __future__ import annotations

import os
import struct
from errno import EINVAL
from select import POLLIN
from signal import SIGCHLD
from typing import Final

from ..linux.descriptors import Pollable, add, lookup
from ..linux.dispatch import EXECUTABLE, refuse_feature, system_call
from ..network.descriptors import File, allocate, os_error
from .signals import SIGNAL_FILES, list_pending, read_mask, remove_pending
from .tasks import TASKS, Signal

RECORD: Final = struct.Struct("I4xiiI20xiIq72x")
"""A `signalfd_siginfo`: the number, code, sender and user, a child's status, and the value as an int and a pointer."""


class _SignalFile(File):
    def __init__(self, mask: int) -> None:
        super().__init__()
        self.owner = TASKS.current
        self.mask = mask
        SIGNAL_FILES.append(self)

    def events(self) -> int:
        return POLLIN if list_pending(self.owner, self.mask) else 0

    def take(self, size: int) -> bytes:
        if TASKS.current.process is not self.owner.process:
            refuse_feature("reading the signalfd of another process")
        if size < RECORD.size:
            raise os_error(EINVAL)
        taken = list_pending(self.owner, self.mask)[: size // RECORD.size]
        for pending in taken:
            remove_pending(self.owner, pending)
        return b"".join(map(_pack, taken))

    def close(self) -> None:
        SIGNAL_FILES.remove(self)


def _pack(pending: Signal) -> bytes:
    *origin, value = pending
    if pending.number == SIGCHLD:
        return RECORD.pack(*origin, value, 0, 0)
    return RECORD.pack(*origin, 0, value % 2**32, value)


@system_call("signalfd4", only=EXECUTABLE)
def _open(number: int, mask_address: int, _size: int, flags: int) -> int:
    if flags & ~(os.O_NONBLOCK | os.O_CLOEXEC):
        raise os_error(EINVAL)
    mask = read_mask(mask_address)
    if number == -1:
        return add(Pollable(allocate(_SignalFile(mask)), flags))
    opened = lookup(number)
    if not isinstance(opened, Pollable) or not isinstance(opened.file, _SignalFile):
        raise os_error(EINVAL)
    opened.file.owner = TASKS.current
    opened.file.mask = mask
    opened.file.update()
    return number
