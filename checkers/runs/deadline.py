"""Liveness on finite runs: by when something has to happen after the heal, and what follows if it has not.

A run that misses its bound goes on for a while, and what it then shows decides: it happens after all (late), nothing can
happen any more (stuck), or nobody knows. Only the first two refute.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import ClassVar, Final, TypeAlias

from ...histories.event import Operation
from ...histories.evidence import Evidence
from ...histories.trace import Note
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .notes import milliseconds, quote
from .timeline import Timeline

Bound: TypeAlias = int | Callable[[Evidence], int]
"""Nanoseconds, or how to compute them from the evidence."""

METHOD: Final = "times after the heal"

PATIENCE: Final = 8
"""So many bounds after the heal it is too late for what has not happened, whether it is late or stuck."""


@dataclass(frozen=True, slots=True)
class Deadline:
    """By when something has to happen, and what the run shows if it has not.

    Attributes:
        checker: the name of who asks.
        since_ns: when the waiting began.
        bound_ns: how long it may take.
        period_ns: a run in which no node noted anything for three of these, up to its end, is stuck. By default the bound.
        timeline: of the run.
    """

    checker: str
    since_ns: int
    bound_ns: int
    period_ns: int
    timeline: Timeline

    @property
    def at_ns(self) -> int:
        """The last moment that is in time."""
        return self.since_ns + self.bound_ns

    def verdict(self, what: str, happened_ns: int | None, *, facts: Sequence[Note] = ()) -> Verdict:
        """The verdict on something that happened then, or (None) did not happen as long as the run went on."""
        if happened_ns is not None and happened_ns <= self.at_ns:
            took = {"bound_ns": self.bound_ns, "took_ns": max(0, happened_ns - self.since_ns)}
            return Upheld(checker=self.checker, method=METHOD, evidence=took)
        if happened_ns is not None:
            story = (self.allowance(what), f"It came at {milliseconds(happened_ns)}.", *map(quote, facts))
            return self.refuted("late", story, facts=facts)
        return self.missing(what, facts=facts)

    def noted(self, what: str, note: Note | None, *before: Note) -> Verdict:
        """The verdict on what this note tells of, or (None) no note; the others say why it was due."""
        if note is None:
            return self.missing(what, facts=before)
        return self.verdict(what, note.time, facts=(*before, note))

    def missing(self, what: str, *, operations: Sequence[Operation] = (), facts: Sequence[Note] = ()) -> Verdict:
        """The verdict on something that did not happen: stuck, or nobody knows."""
        ended_ns, quiet_since = self.timeline.ended_ns, max(self.since_ns, self.timeline.changed_ns)
        if ended_ns > self.at_ns and ended_ns - quiet_since >= 3 * self.period_ns:
            stuck = (
                f"It never came: nothing happened at any node after {milliseconds(quiet_since)}, "
                f"and the run went on until {milliseconds(ended_ns)}."
            )
            story = (self.allowance(what), *map(quote, facts), *(f"  {operation}" for operation in operations), stuck)
            return self.refuted("stuck", story, operations=operations, facts=facts)
        when = "before its bound" if ended_ns <= self.at_ns else "while nodes were still at it"
        reason = f"no sign of {what}, but the run ended at {milliseconds(ended_ns)}, {when}"
        until_ns = self.since_ns + PATIENCE * self.bound_ns
        return Undecided(
            reason, until_ns=until_ns, checker=self.checker, method=METHOD, evidence={"bound_ns": self.bound_ns}
        )

    def refuted(
        self, kind: str, story: tuple[str, ...], *, operations: Sequence[Operation] = (), facts: Sequence[Note] = ()
    ) -> Refuted:
        """Refuted, with the bound as evidence."""
        anomaly = Anomaly(kind, story, operations=tuple(operations), facts=tuple(facts))
        return Refuted(anomaly, checker=self.checker, method=METHOD, evidence={"bound_ns": self.bound_ns})

    def allowance(self, what: str) -> str:
        """What a story says first: what was allowed."""
        at, bound, since = map(milliseconds, (self.at_ns, self.bound_ns, self.since_ns))
        return f"By {at}, {bound} after {since}, there had to be {what}."


@dataclass(frozen=True, kw_only=True)
class Timely:
    """What checkers of liveness share: something has to happen within a bound.

    Attributes:
        bound, period: nanoseconds, or computed from the evidence; `Deadline` says what they mean.
    """

    name: ClassVar[str]

    bound: Bound
    period: Bound | None = None

    def deadline(self, evidence: Evidence, since_ns: int) -> Deadline:
        """The deadline for what this run was waiting for since then."""
        bound_ns = nanoseconds(self.bound, evidence)
        period_ns = bound_ns if self.period is None else nanoseconds(self.period, evidence)
        return Deadline(self.name, since_ns, bound_ns, period_ns, Timeline(evidence))


def nanoseconds(bound: Bound, evidence: Evidence) -> int:
    """The bound in this run."""
    return bound if isinstance(bound, int) else bound(evidence)
