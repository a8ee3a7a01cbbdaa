"""Finds the kinds of note that a checker reads, by giving it traces without notes, or with a single malformed one."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from ..checkers.verdict import RunChecker
from ..histories.evidence import Evidence
from ..histories.history import History
from ..histories.trace import FACTS, SIMULATOR_KINDS, Note, Trace


class _WatchedTrace(Trace):
    """An empty trace that records the kinds that were asked for, and the other attributes that were read."""

    def __init__(self) -> None:
        super().__init__()
        self.kinds: set[str] = set()
        self.attributes: set[str] = set()

    def __getattribute__(self, name: str) -> Any:
        if name in {"_notes", "nodes"}:  # every other method reads one of them
            self.attributes.add(name)
        return super().__getattribute__(name)

    def of_kind(self, *kinds: str) -> list[Note]:
        self.kinds.update(kinds)
        return []


def find_notes_read(checker: RunChecker, history: History) -> list[str] | None:
    """Return the kinds of note that a checker asks for on this history, or None if it never looks at the trace.

    It may ask for more once it has found these. The list is empty if it reads only the names of the nodes.
    """
    trace = _WatchedTrace()
    with suppress(Exception):  # It may rely on notes that every run has.
        checker(Evidence(history, trace))
    kinds = set(trace.kinds)
    if "_notes" in trace.attributes:
        # It scans the whole trace. It reads a kind if it stumbles over a note of that kind without its facts.
        usual = _find_error(checker, history, [])
        candidates = FACTS.keys() - SIMULATOR_KINDS - kinds
        kinds.update(kind for kind in candidates if _find_error(checker, history, [Note(0, "n1", kind)]) != usual)
    return sorted(kinds) if kinds or trace.attributes else None


def _find_error(checker: RunChecker, history: History, notes: list[Note]) -> str:
    try:
        checker(Evidence(history, Trace(notes, nodes=["n1"])))
    except Exception as error:  # noqa: BLE001  # only its occurrence matters
        return repr(error)
    return ""
