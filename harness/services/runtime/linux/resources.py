"""What each process of an executable has for itself, and a child inherits.

Handlers use module-level tables, which always describe the running process. A switch exchanges their contents.
"""

from __future__ import annotations

import os
from typing import Any, Final

from ..paths import real_open
from .descriptors import CLOSE_ON_EXEC, TABLE, close
from .memory_maps import SHARED_MAPS
from .process import PROCESS
from .system import LIMITS

TABLES: Final[tuple[dict[int, Any], ...]] = (TABLE, CLOSE_ON_EXEC, SHARED_MAPS, LIMITS)


class Resources:
    """The descriptors, maps, heap, limits, working directory and umask of a process. Methods act on the running one."""

    def __init__(self, process_id: int) -> None:
        self._id = process_id
        self._tables: list[dict[int, Any]] = []
        self._directory = -1
        self._umask = 0
        self._heap_bytes = 0
        self._is_released = False
        if not PROCESS.id:  # the first process is already running
            PROCESS.id = process_id

    def fork(self, child_id: int) -> Resources:
        """Return a copy for a child."""
        for file in TABLE.values():
            file.references += 1
        child = Resources(child_id)
        child._save()
        return child

    def switch_to(self, other: Resources) -> None:
        if not self._is_released:
            self._save()
        other._restore()

    def release(self) -> None:
        """Close the descriptors and drop the maps of a process that ends."""
        for number in list(TABLE):
            close(number)
        SHARED_MAPS.clear()
        self._is_released = True

    def _save(self) -> None:
        self._tables = [dict(table) for table in TABLES]
        self._heap_bytes = PROCESS.heap_bytes
        self._directory = real_open(".", os.O_PATH)  # another process may rename it
        self._umask = os.umask(0)
        os.umask(self._umask)

    def _restore(self) -> None:
        PROCESS.id = self._id
        PROCESS.heap_bytes = self._heap_bytes
        for table, saved in zip(TABLES, self._tables, strict=True):
            table.clear()
            table.update(saved)
        self._tables = []
        os.fchdir(self._directory)
        os.close(self._directory)
        os.umask(self._umask)
