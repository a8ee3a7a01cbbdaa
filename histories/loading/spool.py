"""A buffer for a history that is still being written, which can be parsed incrementally or as a whole."""

from __future__ import annotations

import io
import tempfile
from pathlib import Path
from typing import Final

from ..columnar.columns import ABSENT
from ..coverage import NO_COVERAGE
from ..errors import MalformedHistory, input_error
from ..formats.codec import PartialHistory
from ..formats.registry import detect_format
from ..formats.remnants import report_remnants
from ..history import History
from ..io.sources import Source
from .options import ReadingOptions

BY_LINE: Final = frozenset({"jsonl", "edn", "jepsen-log", "kv-log", "short"})
"""The formats in which a line can be parsed without the preceding ones."""


class Spool:
    """Collects complete lines in a temporary file. Errors and histories use `name` as their path."""

    def __init__(self, options: ReadingOptions, name: str) -> None:
        self._options, self._name = options, name
        self._folder = tempfile.TemporaryDirectory(prefix="upheld-")
        self._path = Path(self._folder.name, "history")
        self._new, self._has_keys = bytearray(), False
        self._examples: set[str] = set()

    def write(self, lines: bytes) -> None:
        """Append complete lines."""
        self._new += lines

    def latest(self) -> History:
        """Parse the lines written since the last call of `latest` or `whole`.

        Raises:
            MalformedHistory: These lines cannot be parsed on their own.
        """
        if self._options.parse is not None:
            raise MalformedHistory("the parse function may depend on the preceding lines")
        source = Source(io.BytesIO(self._flush()), self._name, self._options.limits, encoding=self._options.encoding)
        draft = PartialHistory(self._options.limits, failed_cas=self._options.failed_cas)
        draft.set_outcomes(self._options.outcomes)
        draft.log_lines.examples, source.on_rewrite = self._examples, draft.log_lines.add
        codec = detect_format(source, draft)
        if codec.NAME not in BY_LINE:
            raise MalformedHistory(f"a {codec.NAME} line cannot be parsed without the preceding lines")
        codec.read(source, draft)
        if draft.log_lines.skipped:
            report_remnants(draft)
        if draft.pairs is None:  # a few lines can look like key-value pairs by accident
            draft.pairs = self._has_keys and all((columns.key == ABSENT).all() for columns in draft.batches_so_far())
        columns = draft.finish()
        return History(columns, coverage=NO_COVERAGE.with_entries(draft.coverage))

    def whole(self) -> History:
        """Parse all lines written so far.

        Raises:
            MalformedHistory: They are not a valid history.
        """
        self._flush()
        with self._path.open("rb") as file:
            try:
                history = self._options.read_stream(file, self._name, self._examples)
            except MalformedHistory as problem:
                if problem.code != "all-skipped":
                    raise
                history = History.of_events(())  # the parse function may accept a later record
        if history.kept is not None:
            raise input_error(self._name, "this file was kept for a claim, and does not grow; omit --follow")
        self._has_keys = bool((history.columns.key != ABSENT).any())
        return history

    def _flush(self) -> bytes:
        lines, self._new = bytes(self._new), bytearray()
        with self._path.open("ab") as file:
            file.write(lines)
        return lines

    def close(self) -> None:
        """Delete the temporary file."""
        self._folder.cleanup()
