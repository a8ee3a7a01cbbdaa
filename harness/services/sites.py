"""Writes and reads the notes that say where a Python node did something. Only a full trace has them."""

from __future__ import annotations

import linecache
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from ...histories.trace import SITE, SOURCE, Trace
from ..simulator.kernel import Kernel
from .source_lines import SourceLine

TEXT_MAX: Final = 200


class Site(NamedTuple):
    """A `SITE` note, at `position` in the trace.

    Attributes:
        kind: `connect`, `handshake`, `write` or `read` on a connection that the node opened, and `respond` on one that
            it accepted; a `statement` for SQLite, its `result` or `error`, and the first `rows` that were fetched; or
            the `crash`, `pause` or `sigterm` that found it.
        strand: The thread or task. Its name is unique in the run.
        served: The accepted connection that it last read, or that its creator had, or 0.
        text: The statement or its result, or "".
        lines: Its stack, the innermost line first.
    """

    position: int
    machine: str
    kind: str
    strand: str
    connection: int
    served: int
    text: str
    lines: tuple[SourceLine, ...]


class SiteRecorder:
    """Records the sites of one run. The text of each line is recorded too, because its file may be edited later."""

    def __init__(self) -> None:
        self._indices: dict[tuple[str, int, str], int] = {}

    def record(self, kernel: Kernel, node: str, facts: Sequence[Any], stack: Sequence[tuple[Any, ...]]) -> None:
        indices = []
        for path, number, function, is_library, is_in_package in stack:
            if (key := (path, number, function)) not in self._indices:
                self._indices[key] = len(self._indices)
                linecache.checkcache(path)
                text = linecache.getline(path, number).strip()
                text = text[:TEXT_MAX] + "…" * (len(text) > TEXT_MAX)
                file = "/".join(Path(path).parts[-2:]) if is_in_package else Path(path).name
                kernel.transport(node, SOURCE, file, number, function, is_library, text)
            indices.append(self._indices[key])
        kernel.transport(node, SITE, *facts, tuple(indices))


def read_sites(trace: Trace) -> list[Site]:
    """Return the sites of a trace, in order. A damaged note is skipped."""
    sites = []
    source: dict[object, SourceLine] = {}
    restarts: Counter[str] = Counter()
    for position, note in enumerate(trace):
        restarts[note.node] += note.kind == "restart"
        match note.facts if note.kind in {SITE, SOURCE} else ():
            case str(file), int(number), str(function), bool(is_library), str(text):
                source[len(source)] = SourceLine(file, number, function, is_library, text)
            case str(kind), str(name), int(connection), int(served), str(text), tuple(indices):
                lines = tuple(source[index] for index in indices if index in source)
                strand = f"{note.node}.{restarts[note.node]} {name}"
                sites.append(Site(position, note.node, kind, strand, connection, served, text, lines))
    return sites
