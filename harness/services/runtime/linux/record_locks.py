"""A server's locks on ranges of files. Real locks would all belong to the machine, whichever process took them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from fcntl import F_UNLCK, F_WRLCK
from typing import Final

from ..core.originals import fstat

UNBOUNDED: Final = 1 << 63

FileKey = tuple[int, int]


@dataclass(frozen=True)
class Lock:
    """A lock on the bytes from `start` up to `end`. Its owner is the id of a process, or an open file."""

    owner: object
    kind: int
    start: int
    end: int


RECORD_LOCKS: Final[dict[FileKey, list[Lock]]] = {}


def identify_file(descriptor: int) -> FileKey:
    status = fstat(descriptor)
    return status.st_dev, status.st_ino


def find_conflict(file: FileKey, wanted: Lock) -> Lock | None:
    """Return the first lock of another owner that excludes this one."""
    if wanted.kind == F_UNLCK:
        return None
    for held in RECORD_LOCKS.get(file, ()):
        overlaps = held.start < wanted.end and wanted.start < held.end
        if overlaps and held.owner != wanted.owner and F_WRLCK in {held.kind, wanted.kind}:
            return held
    return None


def set_lock(file: FileKey, new: Lock) -> None:
    """Replace what the owner holds in a range. Adjacent locks of one kind are merged."""
    locks = []
    merged = new
    for held in RECORD_LOCKS.pop(file, ()):
        if held.owner != new.owner or held.end < new.start or new.end < held.start:
            locks.append(held)
        elif held.kind == new.kind:
            merged = replace(merged, start=min(merged.start, held.start), end=max(merged.end, held.end))
        else:
            parts = replace(held, end=new.start), replace(held, start=new.end)
            locks += [part for part in parts if part.start < part.end]
    if new.kind != F_UNLCK:
        locks.append(merged)
    if locks:
        RECORD_LOCKS[file] = sorted(locks, key=lambda each: each.start)


def unlock_all(descriptor: int, owner: object) -> None:
    set_lock(identify_file(descriptor), Lock(owner, F_UNLCK, 0, UNBOUNDED))
