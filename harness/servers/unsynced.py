"""Finds and discards the data of a file that has not reached the disk, on ext4 and XFS.

The FIEMAP ioctl marks the blocks that have no place on the disk yet (delayed allocation), and those that are
preallocated but unwritten. A sync clears both marks from every block with data, so such blocks hold nothing that was
synced. See Documentation/filesystems/fiemap.rst in Linux. Other unsynced data cannot be discarded, because the earlier
content of its block is unknown.
"""

from __future__ import annotations

import ctypes
import os
import struct
import sys
from collections.abc import Iterator
from errno import EOPNOTSUPP
from typing import Final

if sys.platform != "win32":
    import fcntl

FS_IOC_FIEMAP: Final = 0xC020660B
FIEMAP_HEADER: Final = struct.Struct("=QQIII4x")
FIEMAP_EXTENT: Final = struct.Struct("=Q8xQ16xI12x")
DELALLOC_OR_UNWRITTEN: Final = 0x4 | 0x800
PUNCH_HOLE_AND_KEEP_SIZE: Final = 0x2 | 0x1
SYS_CACHESTAT: Final = 451
CHUNK_SIZE: Final = 1 << 16


def unwritten_ranges(file: int) -> list[range]:
    """Return the maximal ranges of bytes whose blocks were never written to the disk, or raise `OSError`."""
    ranges: list[range] = []
    position, size = 0, os.fstat(file).st_size
    while position < size:
        query = FIEMAP_HEADER.pack(position, size - position, 0, 0, 1) + bytes(FIEMAP_EXTENT.size)
        reply = fcntl.ioctl(file, FS_IOC_FIEMAP, query)
        *_, extents, _ = FIEMAP_HEADER.unpack_from(reply)
        if not extents:
            break
        start, length, flags = FIEMAP_EXTENT.unpack_from(reply, FIEMAP_HEADER.size)
        if start + length <= position:  # as overlayfs on Btrfs does
            raise OSError(EOPNOTSUPP, "the file system reports the same extent again")
        start, position = max(start, position), min(start + length, size)
        if flags & DELALLOC_OR_UNWRITTEN:
            if ranges and ranges[-1].stop == start:
                start = ranges.pop().start
            ranges.append(range(start, position))
    return ranges


def is_dirty(file: int) -> bool:
    """Return whether the file has dirty pages. False if the kernel does not say, as before Linux 6.5."""
    whole_file, counts = (ctypes.c_uint64 * 2)(), (ctypes.c_uint64 * 5)()
    ctypes.CDLL(None).syscall(SYS_CACHESTAT, file, whole_file, counts, 0)
    _, dirty, in_writeback, *_ = counts
    return bool(dirty or in_writeback)


def discard_unwritten(file: int, *, is_append_only: bool) -> int:
    """Discard the data in the file's unwritten blocks, and return the number of bytes lost.

    The kernel does not reveal which size was synced, so the file keeps its size and the data becomes zeros. Only an
    append proves that the file was shorter before. Even then, zeros before the data may be part of a synced size.
    """
    lost, size = 0, os.fstat(file).st_size
    for unwritten in unwritten_ranges(file):
        data = list(_data_ranges(file, unwritten))
        if data and is_append_only and unwritten.stop == size:
            os.ftruncate(file, data[0].start)
            lost += size - data[0].start
        elif data:
            # Written zeros would allocate the blocks, which could then not be lost again.
            # The hole covers the whole last block, because a block that is zeroed only in part stays dirty.
            stop = unwritten.stop
            if stop == size:
                stop += -size % os.fstat(file).st_blksize
            offset, length = ctypes.c_int64(unwritten.start), ctypes.c_int64(stop - unwritten.start)
            if ctypes.CDLL(None).fallocate(file, PUNCH_HOLE_AND_KEEP_SIZE, offset, length) == 0:
                lost += sum(map(len, data))
    return lost


def _data_ranges(file: int, within: range) -> Iterator[range]:
    """Yield each chunk's range without its leading and trailing zeros."""
    for start in within[::CHUNK_SIZE]:
        chunk = os.pread(file, min(CHUNK_SIZE, within.stop - start), start)
        if chunk != bytes(len(chunk)):
            yield range(start + len(chunk) - len(chunk.lstrip(b"\0")), start + len(chunk.rstrip(b"\0")))
