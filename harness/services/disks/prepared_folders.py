"""The folders of a cluster that was prepared once. Their data is kept in one file, which all processes of a host share.

The file has no name, so it cannot outlive them, even if they are killed. They reach it through each other's `/proc`.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any, Final, NamedTuple
from weakref import WeakValueDictionary, finalize

from ..versions import DIGEST_DIGITS
from .contents import read_range
from .folders import SavedName


class DataWriter:
    """Collects the distinct contents of the saved files. A database has many equal ones."""

    def __init__(self) -> None:
        self._file = TemporaryFile(prefix="upheld-")  # noqa: SIM115  # `finish` closes it
        self._places: dict[bytes, range] = {}

    def add(self, digest: bytes, data: bytes) -> None:
        if digest not in self._places:
            start = self._file.tell()
            self._file.write(data)
            self._places[digest] = range(start, start + len(data))

    def finish(self, names: Mapping[str, Sequence[SavedName]]) -> DataFile:
        """Return the file, with the digest of these names, which refer to all its data."""
        digest = hashlib.sha256(ascii(names).encode()).hexdigest()[:DIGEST_DIGITS]
        with self._file:
            return DataFile(digest, self._places, os.dup(self._file.fileno()))


class DataFile:
    """The result of a `DataWriter`. `descriptor` is None if this process cannot reach it, as on another host."""

    def __init__(self, digest: str, places: Mapping[bytes, range], descriptor: int | None) -> None:
        self.digest = digest
        self._places = places
        self.descriptor = descriptor
        if descriptor is not None:
            finalize(self, os.close, descriptor)
            _OPEN_FILES[digest] = self

    def read(self, digest: bytes) -> bytes:
        assert self.descriptor is not None
        place = self._places[digest]
        return read_range(self.descriptor, place.start, place.stop)

    def __reduce__(self) -> tuple[Callable[..., DataFile], tuple[Any, ...]]:
        if self.descriptor is None:
            return _reach, (self.digest, {})
        path = f"/proc/{os.getpid()}/fd/{self.descriptor}"
        return _reach, (self.digest, self._places, path, _identify(os.fstat(self.descriptor)))


class PreparedFolders(NamedTuple):
    """The names in the folder of each node, their data, and the digests of the programs that made them, by path."""

    names: Mapping[str, Sequence[SavedName]]
    data: DataFile
    loaded_code: Mapping[str, str]


_OPEN_FILES: Final = WeakValueDictionary[str, DataFile]()


def _identify(status: os.stat_result) -> tuple[int, ...]:
    return status.st_dev, status.st_ino, status.st_mtime_ns


def _reach(digest: str, places: Mapping[bytes, range], path: str = "", identity: tuple[int, ...] = ()) -> DataFile:
    """Return the file that this process has with this digest, or else that of the sender."""
    if known := _OPEN_FILES.get(digest):
        return known
    with suppress(OSError):
        if _identify(Path(path).stat()) == identity:  # on another host, the path may lead to any file
            return DataFile(digest, places, os.open(path, os.O_RDONLY))
    return DataFile(digest, {}, None)
