"""Explanations and dependency graphs for violations of session guarantees."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain
from typing import Final

from ..reads_from.explain import Explainer, Hop, rows_of
from ..reads_from.relation import ReadsFrom
from ..verdict import Anomaly
from .execution import SessionConflict
from .guarantees import Guarantees

KIND: Final = "session-guarantee-cycle"

_KINDS: Final = {"wr": "wr", "conflict": "conflict"}
"""The reported kinds of edges. All other edges are reported as session order."""


def involved_rows(relation: ReadsFrom, conflict: SessionConflict) -> list[int]:
    """Return the transactions that suffice to exhibit the conflict."""
    return rows_of(relation, [*conflict.cycle, *chain(*conflict.seen)], conflict.initial)


def explain_conflict(relation: ReadsFrom, conflict: SessionConflict, wanted: Guarantees) -> Anomaly:
    """Return the anomaly for a conflict."""
    explainer = _Explainer(relation, involved_rows(relation, conflict), wanted)
    lines = [*dict.fromkeys(map(explainer.hop, chain(*conflict.seen, conflict.cycle))), explainer.end(conflict)]
    drawn = dict.fromkeys(conflict.cycle if conflict.initial < 0 else conflict.seen[0])
    hops = [(hop._replace(kind=_KINDS.get(hop.kind, "so")), explainer.hop(hop)) for hop in drawn]
    if conflict.initial >= 0:
        missed = Hop(int(relation.reads[conflict.initial, 0]), conflict.seen[0][0].before, "rw")
        hops.append((missed, explainer.missed(conflict).removeprefix("So ")))
    return explainer.anomaly(KIND, explainer.summary(conflict), lines, hops)


class _Explainer(Explainer):
    def __init__(self, relation: ReadsFrom, rows: Sequence[int], wanted: Guarantees) -> None:
        super().__init__(relation, rows)
        self.wanted = wanted

    def hop(self, hop: Hop) -> str:
        before, after = self.name(hop.before), self.name(hop.after)
        order = f"in session {self.session(hop.after)} {after} follows {before}"
        match hop.kind:
            case "wr":
                return self.returned(hop.before, hop.after, hop.read)
            case "ryw":
                return f"{order}: it sees what {before} wrote (read-your-writes)"
            case "mr":
                return f"{order}: it sees every write that {before} saw (monotonic reads)"
            case "mw":
                sees = self._strong_clause(after, is_strong=self.wanted.strong_monotonic_writes)
                return f"{order}: {sees}its write is ordered after that of {before} (monotonic writes)"
            case "wfr":
                how, who = (f"{after} read before it wrote", "it") if hop.before == hop.after else (order, before)
                sees = self._strong_clause(after, is_strong=self.wanted.strong_writes_follow_reads)
                return f"{how}: {sees}its write is ordered after every write that {who} saw (writes-follow-reads)"
            case _:
                reader = self.name(int(self.relation.reads[hop.read, 0]))
                return (
                    f"{reader} saw the write{self.key(hop.read)} of {before} and returned that of {after}: "
                    f"so {after} is ordered after {before}"
                )

    def _strong_clause(self, after: str, *, is_strong: bool) -> str:
        return f"a read that sees {after} also sees its predecessors, and " if is_strong else ""

    @property
    def _names(self) -> str:
        return self.wanted.title or "atomic visibility of transactions"

    def summary(self, conflict: SessionConflict) -> str:
        if conflict.initial < 0:
            if (hop := self.last_with_read(conflict.cycle, {"conflict"})) is not None:
                return (
                    f"{self.outcome(hop.read)}, but under {self._names} it must see {self.request(hop.before)}, "
                    "which is ordered later."
                )
            if (hop := self.last_with_read(conflict.cycle, {"wr"})) is not None:
                return f"{self.outcome(hop.read)}, but under {self._names} that write comes after the read."
            return f"No order of the writes explains the reads under {self._names}."
        reader = self.request(int(self.relation.reads[conflict.initial, 0]))
        return (
            f"{reader} returned the initial value{self.key(conflict.initial)}, but under {self._names} "
            f"it must see {self.request(conflict.seen[0][0].before)}."
        )

    def end(self, conflict: SessionConflict) -> str:
        names = self._names
        if conflict.initial >= 0:
            return f"{self.missed(conflict)}: {names} cannot hold"
        return f"So each of these writes is ordered before itself: {names} cannot hold"

    def missed(self, conflict: SessionConflict) -> str:
        reader = self.name(int(self.relation.reads[conflict.initial, 0]))
        writer = self.name(conflict.seen[0][0].before)
        return f"So {reader} saw the write of {writer} but read the initial value{self.key(conflict.initial)}"
