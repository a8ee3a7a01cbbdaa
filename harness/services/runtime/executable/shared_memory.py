"""System V shared memory. A segment is a file in memory, which ends with the machine's processes, as in a container."""

from __future__ import annotations

import mmap
import os
from dataclasses import dataclass
from errno import EEXIST, EINVAL, ENOENT, ENOMEM
from itertools import count
from typing import Final

from ..linux.dispatch import EXECUTABLE, refuse_feature, system_call
from ..linux.memory_files import create_memory_file
from ..linux.memory_maps import MAP_FIXED, MAP_FIXED_NOREPLACE, SHARED_MAPS, map_descriptor, unmap
from ..linux.process import PROCESS
from ..linux.record_locks import identify_file
from ..linux.system import MEMORY_BYTES, USER_ID
from ..network.descriptors import os_error
from .tasks import TASKS

IPC_PRIVATE: Final = 0
IPC_CREAT: Final = 0o1000
IPC_EXCL: Final = 0o2000
IPC_RMID: Final = 0
IPC_STAT: Final = 2
SHM_DEST: Final = 0o1000
SHM_HUGETLB: Final = 0o4000
SHM_RDONLY: Final = 0o10000
SHM_RND: Final = 0o20000
SHM_REMAP: Final = 0o40000
SHM_EXEC: Final = 0o100000
PERMISSIONS: Final = 0o777

STATUS: Final = "i5I24xQ24xi4xQ16x"
"""A `shmid_ds`: the key, four ids of users and groups, the mode, the size, the creator and the number of attachments."""


@dataclass
class _Segment:
    """A segment. After `IPC_RMID`, its mode has `SHM_DEST`, and it lasts only while it is attached."""

    key: int
    mode: int
    size: int
    creator: int
    descriptor: int

    def count_attachments(self) -> int:
        """Count its maps in all processes, so that `fork`, `execve`, `munmap` and exits need no bookkeeping."""
        file = identify_file(self.descriptor)
        processes = [each for each in TASKS.processes if each.status is None and not each.borrows_memory]
        return sum(each.backing.key == file for process in processes for each in process.resources.list_shared_maps())


_segments: Final[dict[int, _Segment]] = {}
_ids: Final = count(1)


def _free_removed() -> None:
    for number, segment in list(_segments.items()):
        if segment.mode & SHM_DEST and not segment.count_attachments():
            del _segments[number]
            os.close(segment.descriptor)


def _lookup(number: int) -> _Segment:
    _free_removed()
    if number not in _segments:
        raise os_error(EINVAL)
    return _segments[number]


@system_call("shmget", only=EXECUTABLE)
def _get(key: int, size: int, flags: int) -> int:
    if key == IPC_PRIVATE:
        return _create(key, size, flags)
    for number, segment in _segments.items():
        if segment.key == key:
            if flags & IPC_CREAT and flags & IPC_EXCL:
                raise os_error(EEXIST)
            if not 0 <= size <= segment.size:
                raise os_error(EINVAL)
            return number
    if not flags & IPC_CREAT:
        raise os_error(ENOENT)
    return _create(key, size, flags)


def _create(key: int, size: int, flags: int) -> int:
    if size <= 0:
        raise os_error(EINVAL)
    if size > MEMORY_BYTES or flags & SHM_HUGETLB:
        raise os_error(ENOMEM)
    descriptor = create_memory_file("segment")
    os.ftruncate(descriptor, size)
    number = next(_ids)
    _segments[number] = _Segment(key, flags & PERMISSIONS, size, PROCESS.id, descriptor)
    return number


@system_call("shmat", only=EXECUTABLE)
def _attach(number: int, address: int, flags: int) -> int:
    segment = _lookup(number)
    if flags & SHM_RND:
        address -= address % mmap.PAGESIZE
    protection = mmap.PROT_READ
    if not flags & SHM_RDONLY:
        protection |= mmap.PROT_WRITE
    if flags & SHM_EXEC:
        protection |= mmap.PROT_EXEC
    map_flags = mmap.MAP_SHARED
    if address:
        map_flags |= MAP_FIXED if flags & SHM_REMAP else MAP_FIXED_NOREPLACE
    try:
        return map_descriptor(address, segment.size, protection, map_flags, segment.descriptor, 0)
    except FileExistsError:
        raise os_error(EINVAL) from None


@system_call("shmdt", only=EXECUTABLE)
def _detach(address: int) -> None:
    files = {identify_file(segment.descriptor) for segment in _segments.values()}
    parts = {start: each for start, each in SHARED_MAPS.items() if each.backing.key in files}
    attached = {start: each for start, each in parts.items() if start - each.offset == address}
    if not attached:
        raise os_error(EINVAL)
    for start, each in attached.items():  # `munmap` may have split it
        unmap(start, each.size)
    _free_removed()


@system_call("shmctl", only=EXECUTABLE)
def _control(number: int, command: int, buffer: int) -> None:
    if command not in {IPC_RMID, IPC_STAT}:
        refuse_feature(f"shmctl command {command}")
    segment = _lookup(number)
    if command == IPC_RMID:
        segment.key = IPC_PRIVATE
        segment.mode |= SHM_DEST
        _free_removed()
    else:
        owners = [USER_ID] * 4
        attachments = segment.count_attachments()
        PROCESS.pack(STATUS, buffer, segment.key, *owners, segment.mode, segment.size, segment.creator, attachments)
