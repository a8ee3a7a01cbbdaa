"""Bounded liveness: checks on a finite run that an event happens within a deadline after the heal.

A run that ends before the deadline is extended. One that passes the deadline without the event is refuted: as stuck if
the nodes stopped recording notes, and otherwise as late.

A request that the client timeout or the end of the run *cuts off* before it has waited for the bound is no evidence,
because it might still have succeeded. The extended run repeats it with a longer timeout.

A bound covers the timeouts of the system. The checkers add the time that the run's network and disks take.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import ClassVar, Final, TypeAlias

from msgspec.structs import replace

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.trace import Note
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .timeline import Timeline
lazy from .delays import delays_of
lazy from .notes import milliseconds, quote

Bound: TypeAlias = int | Callable[[Evidence], int]
"""A duration in nanoseconds, or a function that computes it from the evidence."""

METHOD: Final = "times after the heal"

EXTENSION_BOUNDS_MAX: Final = 8
"""How far a run may be extended while waiting for a missing event, in multiples of the bound."""

IDLE_PERIODS: Final = 3


def waited_ns(operation: Operation, timeline: Timeline) -> int:
    """Return how long a request waited for its completion or the end of the run."""
    end_ns = timeline.ended_ns if operation.completed_ns is None else operation.completed_ns
    return end_ns - (operation.invoked_ns or 0)


def is_cut_off(operation: Operation, bound_ns: int, timeline: Timeline) -> bool:
    """Return whether the client timeout or the end of the run ended a request before it had exceeded the bound."""
    is_unanswered = operation.completion is None or (operation.outcome is Kind.INFO and operation.error == "timeout")
    return is_unanswered and waited_ns(operation, timeline) <= bound_ns


def as_sent(operation: Operation, evidence: Evidence) -> Operation:
    """Return the operation with the node that it was first sent to, in place of the one that responded."""
    return replace(operation, node=evidence.history[operation.invocation].node)


def ask_to_retry(
    operations: Iterable[Operation], evidence: Evidence, *, at_ns: int, bound_ns: int, checker: str
) -> Undecided:
    """Return the verdict that asks for a run in which these requests are repeated and may wait past the bound."""
    retries = tuple(as_sent(operation, evidence) for operation in operations)
    reason = (
        f"a {retries[0].action} invoked at {milliseconds(retries[0].invoked_ns or 0)} did not succeed, but the run "
        f"ended before a request could miss the bound of {milliseconds(bound_ns)}"
    )
    return Undecided(reason, until_ns=at_ns, retries=retries, timeout_ns=bound_ns + 1, checker=checker, method=METHOD)


@dataclass(frozen=True, slots=True)
class Deadline:
    """The deadline for an event, with methods that build the verdict.

    Attributes:
        checker: The id of the checker.
        since_ns: When the wait began.
        bound_ns: The time allowed.
        period_ns: A run is stuck if no node notes anything during its last `IDLE_PERIODS` periods. Defaults to the bound.
        timeline: The timeline of the run.
    """

    checker: str
    since_ns: int
    bound_ns: int
    period_ns: int
    timeline: Timeline

    @property
    def at_ns(self) -> int:
        """The latest time that meets the deadline."""
        return self.since_ns + self.bound_ns

    def verdict(self, what: str, happened_ns: int | None, *, facts: Sequence[Note] = ()) -> Verdict:
        """Return the verdict for an event that happened at `happened_ns`, or never if that is None."""
        if happened_ns is not None and happened_ns <= self.at_ns:
            evidence = {"bound_ns": self.bound_ns, "took_ns": max(0, happened_ns - self.since_ns)}
            return Upheld(checker=self.checker, method=METHOD, evidence=evidence)
        if happened_ns is not None:
            explanation = (
                self.describe(what),
                f"It happened late, at {milliseconds(happened_ns)}.",
                *map(quote, facts),
            )
            return self.refuted("late", explanation, facts=facts)
        return self.missing(what, facts=facts)

    def noted(self, what: str, note: Note | None, *before: Note) -> Verdict:
        """Return the verdict for the event that `note` records (None if it never happened). `before` is its context."""
        if note is None:
            return self.missing(what, facts=before)
        return self.verdict(what, note.time, facts=(*before, note))

    def missing(self, what: str, *, operations: Sequence[Operation] = (), facts: Sequence[Note] = ()) -> Verdict:
        """Return the verdict for an event that never happened: refuted if the run passed the deadline."""
        ended_ns, quiet_since = self.timeline.ended_ns, max(self.since_ns, self.timeline.changed_ns)
        ended, idle_ns = milliseconds(ended_ns), IDLE_PERIODS * self.period_ns
        if ended_ns <= self.at_ns:
            return Undecided(
                f"expected {what}, but the run ended at {ended}, before the deadline",
                until_ns=self.since_ns + max(self.bound_ns, idle_ns) + 1,
                checker=self.checker,
                method=METHOD,
                evidence={"bound_ns": self.bound_ns},
            )
        kind, ending = "late", f"It had not happened when the run ended at {ended}."
        if ended_ns - quiet_since >= idle_ns:
            idle = f"the nodes recorded no change from {milliseconds(quiet_since)} until the run ended at {ended}"
            kind, ending = "stuck", f"It never happened: {idle}."
        explanation = (self.describe(what), *map(quote, facts), *(f"  {each}" for each in operations), ending)
        return self.refuted(kind, explanation, operations=operations, facts=facts)

    def refuted(
        self,
        kind: str,
        explanation: tuple[str, ...],
        *,
        operations: Sequence[Operation] = (),
        facts: Sequence[Note] = (),
    ) -> Refuted:
        """Return a refutation with the bound as evidence."""
        anomaly = Anomaly(kind, explanation, operations=tuple(operations), facts=tuple(facts))
        return Refuted(anomaly, checker=self.checker, method=METHOD, evidence={"bound_ns": self.bound_ns})

    def describe(self, what: str) -> str:
        """Return the first line of an explanation, which states the deadline."""
        at, bound, since = map(milliseconds, (self.at_ns, self.bound_ns, self.since_ns))
        return f"Expected {what} within {bound}, between {since} and {at}."


@dataclass(frozen=True, kw_only=True)
class BoundedLiveness:
    """The base class of liveness checkers that require an event within a bound.

    Attributes:
        bound: The time allowed if messages and syncs took no time. See `Deadline`.
        period: The idle period for detecting a stuck run, or None to use the bound. See `Deadline`.
        round_trips: How many slow round trips are added to the bound, besides the delays that outlast the heal.
    """

    name: ClassVar[str]

    bound: Bound
    period: Bound | None = None
    round_trips: int = 10

    def bound_ns(self, evidence: Evidence) -> int:
        """Return the time allowed in this run, including the delays of its network and disks."""
        return nanoseconds(self.bound, evidence) + delays_of(evidence).allowance_ns(self.round_trips)

    def check_preconditions(self, timeline: Timeline) -> Undecided | None:
        """Return a vacuous verdict if the run has no heal or has lost its quorum, so that no progress is required."""
        if timeline.heal_ns is None:
            reason = "the history has no heal phase"
        elif not timeline.keeps_quorum():
            reason = "the remaining nodes are not a majority of every configuration that may be in force"
        else:
            return None
        return Undecided(f"nothing to check: {reason}", is_vacuous=True, checker=self.name, method=METHOD)

    def deadline(self, evidence: Evidence, since_ns: int) -> Deadline:
        """Return the deadline for a wait that began at `since_ns`."""
        period_ns = nanoseconds(self.bound if self.period is None else self.period, evidence)
        period_ns += delays_of(evidence).round_trip_ns
        return Deadline(self.name, since_ns, self.bound_ns(evidence), period_ns, Timeline(evidence))


def nanoseconds(bound: Bound, evidence: Evidence) -> int:
    """Return the value of `bound` for this run, in nanoseconds."""
    return bound if isinstance(bound, int) else bound(evidence)
