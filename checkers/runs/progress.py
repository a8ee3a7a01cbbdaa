"""Whether clients are answered again after the heal, within a bound."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import ClassVar, NamedTuple

from ...histories.event import Kind, Operation, Process
from ...histories.evidence import Evidence
from ..verdict import Undecided, Upheld, Verdict
from .deadline import METHOD, Timely, nanoseconds
from .notes import milliseconds
from .timeline import FOR_EVER, Timeline, is_during


def _everyone(_operation: Operation, _evidence: Evidence) -> bool:
    return True


class Outage(NamedTuple):
    """Operations of one session, one after the other, that were not answered ok, and the one that was, if there is one."""

    failed: tuple[Operation, ...]
    recovered: Operation | None


@dataclass(frozen=True, kw_only=True)
class Progress(Timely):
    """Operations invoked after the heal complete within the bound.

    An operation completes when it is answered ok (a refusal that depends on the state is ok). A client gives up earlier
    than a system may take to recover, so what counts is how long a session goes without an answer: from the invocation of
    an operation that is not answered until the end of the last one in a row. That may not be longer than the bound, and
    neither may any answer take longer. An operation that was sent to a node that is down is not counted unless it is
    answered.

    Attributes:
        counts: which operations are owed an answer, besides; for clusters that stay cut after the heal.
    """

    name: ClassVar[str] = "progress"

    counts: Callable[[Operation, Evidence], bool] = _everyone

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Upheld, or Refuted as late or stuck; Undecided where the run does not tell."""
        timeline = Timeline(evidence)
        healed = timeline.heal_ns
        if healed is None:
            return Undecided("nothing to judge: the history tells of no heal", checker=self.name, method=METHOD)
        owed = self._owed(evidence, healed)
        answered = [operation for operation in owed if operation.outcome is Kind.OK]
        bound_ns = nanoseconds(self.bound, evidence)
        outages = list(_outages(owed))
        lengths_ns = [_length_ns(outage, timeline.ended_ns) for outage in outages]
        long = [outage for outage, length_ns in zip(outages, lengths_ns, strict=True) if length_ns > bound_ns]
        if long:
            return self._judge(next((outage for outage in long if outage.recovered), long[0]), evidence)
        if not answered:
            reason = (
                "nothing to judge: no operation invoked after the heal was answered, and none waited for long enough"
            )
            return Undecided(reason, checker=self.name, method=METHOD)
        told = {"bound_ns": bound_ns, "answered": len(answered), "took_ns": max(lengths_ns)}
        return Upheld(checker=self.name, method=METHOD, operations=len(owed), evidence=told)

    def _owed(self, evidence: Evidence, healed_ns: int) -> list[Operation]:
        """The operations that were invoked after the heal and have a claim to be answered."""
        down = Timeline(evidence).down
        return [
            operation
            for operation in evidence.history.operations
            if operation.invoked_ns is not None
            and operation.invoked_ns >= healed_ns
            and (operation.outcome is Kind.OK or not is_during(operation, down[operation.node or ""]))
            and self.counts(operation, evidence)
        ]

    def _judge(self, outage: Outage, evidence: Evidence) -> Verdict:
        """The verdict on a session that waited for longer than the bound."""
        first = outage.failed[0]
        deadline = self.deadline(evidence, _begin_ns(first))
        if outage.recovered is None:
            return deadline.missing("an answer", operations=(first,))
        shown = tuple(dict.fromkeys((first, outage.failed[-1], outage.recovered)))
        story = (
            deadline.allowance("an answer"),
            "It came too late:",
            *(f"  {_timed(operation)}" for operation in shown),
        )
        return deadline.refuted("late", story, operations=shown)


def _outages(owed: Iterable[Operation]) -> Iterator[Outage]:
    """By session: each row of failures, and each answer by itself, which may have taken too long."""
    failed: dict[Process, list[Operation]] = {}
    for operation in owed:
        row = failed.setdefault(operation.session, [])
        if operation.outcome is not Kind.OK:
            row.append(operation)
            continue
        yield Outage((operation,), operation)
        if row:
            yield Outage(tuple(row), operation)
            row.clear()
    yield from (Outage(tuple(row), None) for row in failed.values() if row)


def _length_ns(outage: Outage, ended_ns: int) -> int:
    return min(_end_ns(outage.failed[-1]), ended_ns) - _begin_ns(outage.failed[0])


def _begin_ns(operation: Operation) -> int:
    return operation.invoked_ns or 0


def _end_ns(operation: Operation) -> int:
    """When it ended; for ever, if nothing ended it."""
    return FOR_EVER if operation.completed_ns is None else operation.completed_ns


def _timed(operation: Operation) -> str:
    begin = f"invoked at {milliseconds(_begin_ns(operation))}"
    if operation.completed_ns is None:
        return f"{begin}, never completed: {operation}"
    return f"{begin}, {operation.outcome.value} at {milliseconds(operation.completed_ns)}: {operation}"
