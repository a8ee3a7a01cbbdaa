"""The progress checker: after the heal, client operations succeed within a bound."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import ClassVar, NamedTuple

from ...histories.event import Kind, Operation, Process
from ...histories.evidence import Evidence
from ..verdict import Undecided, Upheld, Verdict
from .deadline import METHOD, BoundedLiveness
from .notes import milliseconds
from .timeline import FOREVER, Timeline, is_during


def _always(_operation: Operation, _evidence: Evidence) -> bool:
    return True


class Outage(NamedTuple):
    """Consecutive unsuccessful operations of one session, and the successful operation that followed, if any."""

    failed: tuple[Operation, ...]
    recovered: Operation | None


@dataclass(frozen=True, kw_only=True)
class Progress(BoundedLiveness):
    """Checks that operations invoked after the heal succeed within the bound.

    An operation succeeds if it completes with ok, which includes a rejection that depends on the state. A client may
    time out before the system recovers, so the checker measures outages per session: from the invocation of an
    unsuccessful operation to the end of the last consecutive one. Neither an outage nor a single successful operation
    may exceed the bound. An unsuccessful operation sent to a node that is down is ignored.

    Attributes:
        counts: A further filter for the operations that must succeed, such as for a cluster that stays partitioned.
    """

    name: ClassVar[str] = "progress"

    counts: Callable[[Operation, Evidence], bool] = _always

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the run. It is refuted as late or stuck, or undecided if it ended too early."""
        timeline = Timeline(evidence)
        heal_ns = timeline.heal_ns
        if heal_ns is None:
            return Undecided(
                "nothing to check: the history has no heal phase", is_vacuous=True, checker=self.name, method=METHOD
            )
        required = self._required(evidence, heal_ns)
        succeeded = [operation for operation in required if operation.outcome is Kind.OK]
        bound_ns = self.bound_ns(evidence)
        outages = list(_outages(required))
        lengths_ns = [_length_ns(outage, timeline.ended_ns) for outage in outages]
        too_long = [outage for outage, length_ns in zip(outages, lengths_ns, strict=True) if length_ns > bound_ns]
        if too_long:
            return self._check_outage(next((outage for outage in too_long if outage.recovered), too_long[0]), evidence)
        unfinished_ns = [length for outage, length in zip(outages, lengths_ns, strict=True) if outage.recovered is None]
        # Postponing the final reads by this much lets an outage that never ends exceed the bound.
        until_ns = timeline.ended_ns + bound_ns - min(unfinished_ns) + 1 if unfinished_ns else 0
        if not succeeded:
            reason = "nothing to check: no operation invoked after the heal succeeded, and none waited past the bound"
            return Undecided(reason, is_vacuous=True, until_ns=until_ns, checker=self.name, method=METHOD)
        if heal_ns + bound_ns > timeline.ended_ns and unfinished_ns:
            reason = "nothing to check: the run ended during an outage, before any operation could miss the bound"
            return Undecided(reason, is_vacuous=True, until_ns=until_ns, checker=self.name, method=METHOD)
        measured = {"bound_ns": bound_ns, "answered": len(succeeded), "took_ns": max(lengths_ns)}
        return Upheld(checker=self.name, method=METHOD, operations=len(required), evidence=measured)

    def _required(self, evidence: Evidence, heal_ns: int) -> list[Operation]:
        """Return the operations invoked after the heal that are required to succeed."""
        down = Timeline(evidence).down
        return [
            operation
            for operation in evidence.history.operations
            if operation.invoked_ns is not None
            and operation.invoked_ns >= heal_ns
            and (operation.outcome is Kind.OK or not is_during(operation, down[operation.node or ""]))
            and self.counts(operation, evidence)
        ]

    def _check_outage(self, outage: Outage, evidence: Evidence) -> Verdict:
        """Return the verdict for an outage that exceeded the bound."""
        first = outage.failed[0]
        deadline = self.deadline(evidence, _begin_ns(first))
        if outage.recovered is None:
            return deadline.missing("a successful response", operations=(first,))
        shown = tuple(dict.fromkeys((first, outage.failed[-1], outage.recovered)))
        explanation = (
            deadline.describe("a successful response"),
            "The response was late:",
            *(f"  {_format_with_times(operation)}" for operation in shown),
        )
        return deadline.refuted("late", explanation, operations=shown)


def _outages(required: Iterable[Operation]) -> Iterator[Outage]:
    """Yield each session's runs of consecutive failures, and each success by itself, since it may have been slow."""
    failed: dict[Process, list[Operation]] = {}
    for operation in required:
        streak = failed.setdefault(operation.session, [])
        if operation.outcome is not Kind.OK:
            streak.append(operation)
            continue
        yield Outage((operation,), operation)
        if streak:
            yield Outage(tuple(streak), operation)
            streak.clear()
    yield from (Outage(tuple(streak), None) for streak in failed.values() if streak)


def _length_ns(outage: Outage, ended_ns: int) -> int:
    return min(_end_ns(outage.failed[-1]), ended_ns) - _begin_ns(outage.failed[0])


def _begin_ns(operation: Operation) -> int:
    return operation.invoked_ns or 0


def _end_ns(operation: Operation) -> int:
    """Return the completion time, or `FOREVER` if the operation never completed."""
    return FOREVER if operation.completed_ns is None else operation.completed_ns


def _format_with_times(operation: Operation) -> str:
    begin = f"invoked at {milliseconds(_begin_ns(operation))}"
    if operation.completed_ns is None:
        return f"{begin}, never completed: {operation}"
    return f"{begin}, {operation.outcome.value} at {milliseconds(operation.completed_ns)}: {operation}"
