"""Memory maps, which the server's own process must create. The machine lends it the file for that."""

from __future__ import annotations

import mmap
import os
from dataclasses import dataclass
from errno import EINVAL, ENODEV
from typing import Final

from .. import originals
from ..network.descriptors import os_error
from ..paths import is_own, path_of
from ..syncs import JOURNAL, begin_fsync
from .files import lookup_file, whole_pages
from .process import PROCESS, Blocked, system_call

FIRST_ADDRESS: Final = 0x2000_0000_0000
"""Maps are placed from here on. Linux would choose random addresses, which a program may hash."""

MREMAP_MAYMOVE: Final = 1
MREMAP_FIXED: Final = 2
MS_SYNC: Final = 4


@dataclass
class _SharedMap:
    """A map through which the server can change a file. `descriptor` keeps the file open in the machine."""

    descriptor: int
    offset: int
    size: int


class _AddressSpace:
    def __init__(self) -> None:
        self.shared: dict[int, _SharedMap] = {}
        self._next = FIRST_ADDRESS

    def place(self, size: int) -> int:
        """Return an address that no map has had."""
        address = self._next
        self._next += (size // mmap.PAGESIZE + 2) * mmap.PAGESIZE
        return address


_SPACE: Final = _AddressSpace()


@system_call("mmap")
def _map(address: int, size: int, protection: int, flags: int, number: int, offset: int) -> int:
    address = address or _SPACE.place(size)
    flags &= ~mmap.MAP_POPULATE  # it would fill the holes of a file in memory
    if flags & mmap.MAP_ANONYMOUS:
        return PROCESS.execute("mmap", address, size, protection, flags, -1, 0)
    descriptor = lookup_file(number, ENODEV).descriptor
    lent = PROCESS.lend(descriptor)
    try:
        address = PROCESS.execute("mmap", address, size, protection, flags, lent, offset)
    finally:
        PROCESS.execute("close", lent)
    if flags & mmap.MAP_SHARED and is_own(path_of(descriptor)):
        _SPACE.shared[address] = _SharedMap(os.dup(descriptor), offset, size)
        _track_writes(address, size, protection)
    return address


def _find_shared(address: int, size: int) -> dict[int, _SharedMap]:
    return {start: each for start, each in _SPACE.shared.items() if address - each.size < start < address + size}


def _track_writes(address: int, size: int, protection: int) -> None:
    if protection & mmap.PROT_WRITE:
        for each in _find_shared(address, size).values():
            JOURNAL.track_unseen_writes(originals.fstat(each.descriptor).st_ino)


@system_call("mprotect")
def _protect(address: int, size: int, protection: int) -> None:
    PROCESS.execute("mprotect", address, size, protection)
    _track_writes(address, size, protection)


@system_call("munmap")
def _unmap(address: int, size: int) -> None:
    PROCESS.execute("munmap", address, size)
    for start, each in _find_shared(address, size).items():
        if address <= start and start + each.size <= address + size:
            os.close(_SPACE.shared.pop(start).descriptor)


@system_call("mremap")
def _remap(address: int, size: int, new_size: int, flags: int, target: int) -> int:
    if flags == MREMAP_MAYMOVE:
        flags |= MREMAP_FIXED
        target = _map(0, new_size, 0, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS, -1, 0) or 0  # reserves the range
    target = PROCESS.execute("mremap", address, size, new_size, flags, target)
    if moved := _SPACE.shared.pop(address, None):
        _SPACE.shared[target] = _SharedMap(moved.descriptor, moved.offset, new_size)
    return target


@system_call("madvise")
def _advise(address: int, size: int, advice: int) -> None:
    if advice == mmap.MADV_DONTNEED:  # it clears private memory; the others are hints
        PROCESS.execute("madvise", address, size, advice)


@system_call("msync")
def _sync(address: int, size: int, flags: int) -> None:
    if address % mmap.PAGESIZE:
        raise os_error(EINVAL)
    if not flags & MS_SYNC:
        return
    is_synced = None
    for start, each in _find_shared(address, size).items():
        first = each.offset + max(address - start, 0)
        end = each.offset + min(address + size - start, each.size)
        is_synced = begin_fsync(each.descriptor, whole_pages(first, end))
    if is_synced:  # syncs complete in order
        raise Blocked(is_synced, lambda: 0)
