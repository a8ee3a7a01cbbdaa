"""What each process of an executable has for itself, and a child inherits.

Handlers use module-level tables, which always describe the running process. A switch exchanges their contents.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from typing import Any, Final

from ..core.paths import real_open
from .descriptors import CLOSE_ON_EXEC, TABLE, close
from .memory_maps import SHARED_MAPS, SharedMap
from .process import PROCESS
from .system import LIMITS

TABLES: Final[tuple[dict[int, Any], ...]] = (SHARED_MAPS, TABLE, CLOSE_ON_EXEC, LIMITS)


class Resources:
    """The program, descriptors, maps, heap, limits, working directory and umask of a process."""

    def __init__(self, process_id: int) -> None:
        self._id = process_id
        self._tables: list[dict[int, Any]] = []
        self._directory = -1
        self._umask = 0
        self._heap_bytes = 0
        self._program = PROCESS.program
        self._is_released = False
        if not PROCESS.id:  # the first process is already running
            PROCESS.id = process_id

    def fork(self, child_id: int) -> Resources:
        """Return a copy for a child of the running process."""
        for file in TABLE.values():
            file.references += 1
        child = Resources(child_id)
        child._save()
        return child

    def list_shared_maps(self) -> Iterable[SharedMap]:
        shared_maps, *_ = self._tables or TABLES  # nothing is saved while the process runs
        return shared_maps.values()

    def switch_to(self, other: Resources) -> None:
        if not self._is_released:
            self._save()
        other._restore()

    def release(self) -> None:
        """Close the descriptors and drop the maps of the running process, which ends."""
        for number in list(TABLE):
            close(number)
        SHARED_MAPS.clear()
        self._is_released = True

    def _save(self) -> None:
        self._tables = [dict(table) for table in TABLES]
        self._heap_bytes = PROCESS.heap_bytes
        self._program = PROCESS.program
        self._directory = real_open(".", os.O_PATH)  # another process may rename it
        self._umask = os.umask(0)
        os.umask(self._umask)

    def _restore(self) -> None:
        PROCESS.id = self._id
        PROCESS.heap_bytes = self._heap_bytes
        PROCESS.program = self._program
        for table, saved in zip(TABLES, self._tables, strict=True):
            table.clear()
            table.update(saved)
        self._tables = []
        os.fchdir(self._directory)
        os.close(self._directory)
        os.umask(self._umask)
