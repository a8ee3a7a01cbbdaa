"""Counting of repeated decisions about the input, which become coverage entries."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import Final

import msgspec

from .coverage import CoverageEntry

NAMES_MAX: Final = 200
"""The number of names listed for one kind and treatment. Error messages often differ in every operation."""

_SEVERITY: Final = ("checked", "ignored", "interpreted", "accepted", "unchecked")


def ignored_field(name: str) -> CoverageEntry:
    """Return the entry for a field or column that cannot change a verdict."""
    return CoverageEntry(kind="field", name=name, treatment="ignored", reason="not used by any check", code="unused")


class _Count(msgspec.Struct):
    entry: CoverageEntry
    count: int = 0
    line: int | None = None
    events: list[int] = []


class Tally:
    """Collects coverage entries, and sums up those of the same kind and name. The most severe treatment is kept."""

    def __init__(self) -> None:
        self._counts: dict[tuple[str, str], _Count] = {}
        self._names = Counter[tuple[str, str]]()

    def add(self, entry: CoverageEntry, line: int | None = None, *, count: int = 1, event: int | None = None) -> None:
        """Count `count` occurrences of `entry`, the first on `line`. `event` is added to its ambiguous events."""
        known = self._counts.get((entry.kind, entry.name))
        if known is None:
            self._names[entry.kind, entry.treatment] += 1
            if self._names[entry.kind, entry.treatment] > NAMES_MAX:
                name = f"other {entry.treatment} {entry.kind}s"
                entry = CoverageEntry(kind=entry.kind, name=name, treatment=entry.treatment, reason="too many to list")
            known = self._counts.setdefault((entry.kind, entry.name), _Count(entry))
        if entry.treatment != known.entry.treatment:
            if _SEVERITY.index(entry.treatment) < _SEVERITY.index(known.entry.treatment):
                return
            known = self._counts[entry.kind, entry.name] = _Count(entry)
        known.count += count
        if line is not None and (known.line is None or line < known.line):
            known.line = line
        if event is not None:
            known.events.append(event)

    def discard(self, kind: str, names: Collection[str] | None = None) -> None:
        """Remove the entries of one kind, or only those of them with the given names."""
        self._counts = {
            key: count
            for key, count in self._counts.items()
            if count.entry.kind != kind or (names is not None and count.entry.name not in names)
        }

    def entries(self) -> list[CoverageEntry]:
        """Return the entries with their counts and first lines."""
        return [
            msgspec.structs.replace(each.entry, count=each.count, line=each.line, ambiguous_events=tuple(each.events))
            for each in self._counts.values()
        ]
