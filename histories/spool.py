"""A history that is still being written: its lines wait in a file, and can be read as they come, or all once more."""

from __future__ import annotations

import io
import tempfile
from pathlib import Path
from typing import Final

from .columns import ABSENT
from .errors import MalformedHistory
from .formats.codec import Draft
from .formats.registry import recognise
from .history import History
from .reading import ReadingOptions
from .sources import Source

BY_LINE: Final = frozenset({"jsonl", "edn", "jepsen-log", "kv-log", "short"})
"""The formats in which a line means the same without those before it."""


class Spool:
    """Takes whole lines; errors and histories have `name` for their path."""

    def __init__(self, options: ReadingOptions, name: str) -> None:
        self._options, self._name = options, name
        self._folder = tempfile.TemporaryDirectory(prefix="upheld-")
        self._path = Path(self._folder.name, "history")
        self._new, self._has_keys = bytearray(), False

    def write(self, lines: bytes) -> None:
        """Add these."""
        self._new += lines

    def latest(self) -> History:
        """The events of the lines since the last look.

        Raises:
            MalformedHistory: these lines cannot be read by themselves.
        """
        source = Source(io.BytesIO(self._flush()), self._name, self._options.limits, encoding=self._options.encoding)
        draft = Draft(self._options.limits, failed_cas=self._options.failed_cas)
        codec = recognise(source, draft)
        if codec.NAME not in BY_LINE:
            raise MalformedHistory(f"a line of {codec.NAME} needs those before it")
        codec.read(source, draft)
        if draft.pairs is None:  # a few lines may look like pairs, and be none
            draft.pairs = self._has_keys and all((columns.key == ABSENT).all() for columns in draft.so_far())
        return History(draft.told())

    def whole(self) -> History:
        """All events.

        Raises:
            MalformedHistory: they are no history.
        """
        self._flush()
        with self._path.open("rb") as file:
            history = self._options.read_stream(file, self._name)
        self._has_keys = bool((history.columns.key != ABSENT).any())
        return history

    def _flush(self) -> bytes:
        lines, self._new = bytes(self._new), bytearray()
        with self._path.open("ab") as file:
            file.write(lines)
        return lines

    def close(self) -> None:
        """Remove the file."""
        self._folder.cleanup()
