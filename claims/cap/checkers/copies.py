"""A checker for the expiry of client-side caches, which serve reads when no node responds."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import Any, Final

from ....checkers.runs.notes import anomaly_from_notes, milliseconds
from ....checkers.verdict import Refuted, Undecided, Upheld, Verdict
from ....histories.evidence import Evidence
from ....histories.trace import Note
from ....histories.values import identity

RULE: Final = "A cache entry must not be served after it expires."


@dataclass(frozen=True, kw_only=True)
class CacheExpiry:
    """Checks the time between caching a value (note `copied`) and serving it (note `recalled`).

    Attributes:
        bound: Returns the maximum age of a cache entry, in nanoseconds.
    """

    bound: Callable[[Evidence], int]

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the verdict; it is vacuous if no read was served from a cache."""
        bound_ns = self.bound(evidence)
        cached: dict[tuple[str, Hashable], Note] = {}
        ages: list[int] = []
        details: dict[str, Any] = {"checker": "copies-expire", "method": "one pass over the notes"}
        for note in evidence.trace.of_kind("copied", "recalled"):
            node_and_key = (note.node, identity(note.fact("key")))
            if note.kind == "copied":
                cached[node_and_key] = note
                continue
            if node_and_key not in cached:
                return Refuted(
                    anomaly_from_notes(
                        "no-copy", f"{note.node} serves a cached value that it never stored:", note, because=RULE
                    ),
                    **details,
                )
            ages.append(note.time - cached[node_and_key].time)
            if ages[-1] > bound_ns:
                headline = f"{note.node} serves a cached value that is {milliseconds(ages[-1])} old; the limit is {milliseconds(bound_ns)}:"
                return Refuted(
                    anomaly_from_notes("expired-copy", headline, cached[node_and_key], note, because=RULE), **details
                )
        if not ages:
            return Undecided("no read was served from a cache", is_vacuous=True, **details)
        return Upheld(**details, evidence={"recalled": len(ages), "oldest_ns": max(ages)})
