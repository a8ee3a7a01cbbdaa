"""Ends the command if a program writes or prints without end, before it fills the real memory.

The limits count only what passes through the runtime, so they miss the writes of C code in a Python program, which
count toward `--memory`, and Go's `println`.
"""

from __future__ import annotations

from os import fstat, lstat, stat_result
from typing import Final

from ...disks.tree import scan
from ..core.errors import refuse
from ..core.link import LINK
from ..core.paths import own_root

WRITES_MAX: Final = 100_000
"""The writes to files and to the output that a process may make in a row, without sending data to another machine.

The setting `writes_max` of a service replaces it.
"""

PRINTED_MIB_MAX: Final = 128
DISK_MIB_MAX: Final = 1024
"""The setting `disk_mib_max` of a service replaces it."""

MEASUREMENT_INTERVAL_BYTES: Final = 64 << 20
SECTOR_BYTES: Final = 512


class WriteLimits:
    """Counts what the machine's program has written since its start."""

    def __init__(self) -> None:
        self._writes = 0
        self._sends = 0
        self._printed_bytes = 0
        self._unmeasured_bytes = 0
        self._has_new_maps = False

    def count_output(self, size: int) -> None:
        self._count_call()
        self._printed_bytes += size
        if self._printed_bytes > PRINTED_MIB_MAX << 20:
            refuse(f"printing more than {PRINTED_MIB_MAX} MiB", "end the loop that prints, or log less")

    def count_file_write(self, descriptor: int, size: int) -> None:
        self._count_call()
        self._count_stored(descriptor, size)

    def count_map(self, descriptor: int, size: int) -> None:
        """Count a writable map of a file. The program fills it later, so measure the files at its next wait too."""
        if self._count_stored(descriptor, size):
            self._has_new_maps = True

    def check_maps(self) -> None:
        if self._has_new_maps:
            self._has_new_maps = False
            _check_disk([])

    def _count_stored(self, descriptor: int, size: int) -> bool:
        """Return whether the files were measured. The open file counts even if it has no name."""
        self._unmeasured_bytes += size
        if self._unmeasured_bytes < MEASUREMENT_INTERVAL_BYTES:
            return False
        self._unmeasured_bytes = 0
        _check_disk([fstat(descriptor)])
        return True

    def _count_call(self) -> None:
        if LINK.sends != self._sends:
            self._sends = LINK.sends
            self._writes = 0
        self._writes += 1
        writes_max = LINK.settings.get("writes_max", WRITES_MAX)
        if self._writes > writes_max:
            refuse(
                f"writing or printing more than {writes_max:,} times without sending data",
                f"end the loop that writes, or give the service `settings=dict(writes_max={10 * writes_max:_})`",
            )


WRITE_LIMITS: Final = WriteLimits()
LINK.before_wait.append(WRITE_LIMITS.check_maps)


def _check_disk(open_files: list[stat_result]) -> None:
    """End the command if the machine's files and these occupy too much, without holes."""
    statuses = [*open_files, *map(lstat, scan(own_root()))]
    sectors = {status.st_ino: status.st_blocks for status in statuses}
    mib_max = LINK.settings.get("disk_mib_max", DISK_MIB_MAX)
    if sum(sectors.values()) * SECTOR_BYTES > mib_max << 20:
        refuse(
            f"storing more than {mib_max:,} MiB on one machine",
            f"end the loop that writes, or give the service `settings=dict(disk_mib_max={2 * mib_max})`",
        )
