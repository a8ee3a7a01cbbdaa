"""The progress checker: after the heal, client operations succeed within a bound."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import ClassVar, NamedTuple

from msgspec.structs import replace

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.session_names import client_of_session
from ...histories.values import identity
from ..verdict import Refuted, Undecided, Upheld, Verdict
from .deadline import METHOD, BoundedLiveness, as_sent, ask_to_retry, is_cut_off, waited_ns
from .timeline import Timeline, is_during
lazy from ..grouping import group_by
lazy from .notes import format_with_error, milliseconds


def every_operation(_operation: Operation, _evidence: Evidence) -> bool:
    """Return True: the default filter of `Progress`."""
    return True


class Outage(NamedTuple):
    """Consecutive unsuccessful operations, and the successful operation that followed, if any."""

    failed: tuple[Operation, ...]
    recovered: Operation | None

    @property
    def begin_ns(self) -> int:
        """The time of the first invocation."""
        return _begin_ns(self.failed[0])


@dataclass(frozen=True, kw_only=True)
class Progress(BoundedLiveness):
    """Checks that operations invoked after the heal succeed within the bound.

    An operation succeeds if it completes with ok, which includes a rejection that depends on the state. A request may
    fail before the system recovers, so the checker measures outages: from the invocation of an unsuccessful operation to
    the end of the last consecutive one of the same client, or with the same action, key and node. Neither an outage nor
    a single operation may exceed the bound. An unsuccessful operation sent to a node that is down or was removed is
    ignored. Any other is repeated in an extended run, unless its action, its key and its node have all worked since.

    Attributes:
        counts: A further filter for the operations that must succeed, such as for a cluster that stays partitioned.
    """

    name: ClassVar[str] = "progress"

    counts: Callable[[Operation, Evidence], bool] = every_operation

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the run. It is refuted as late or stuck, or undecided if a request must be repeated."""
        timeline = Timeline(evidence)
        if (vacuous := self.check_preconditions(timeline)) is not None:
            return vacuous
        requests = [each for each in requests_after_heal(timeline) if self.counts(each, evidence)]
        bound_ns = self.bound_ns(evidence)
        lengths_ns = measure_outages(requests, bound_ns, timeline)
        if too_long := [outage for outage, length_ns in lengths_ns if length_ns > bound_ns]:
            return self._check_outage(next((outage for outage in too_long if outage.recovered), too_long[0]), evidence)
        if unresolved := _unresolved(requests, evidence):
            return retry_in_sequence(unresolved, bound_ns, timeline, self.name)
        if not requests:
            reason = "nothing to check: no operation was invoked after the heal"
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        answered = sum(operation.outcome is Kind.OK for operation in requests)
        took_ns = max((length_ns for _, length_ns in lengths_ns), default=0)
        measured = {"bound_ns": bound_ns, "answered": answered, "took_ns": took_ns}
        return Upheld(checker=self.name, method=METHOD, operations=len(requests), evidence=measured)

    def _check_outage(self, outage: Outage, evidence: Evidence) -> Verdict:
        """Return the verdict for an outage that exceeded the bound."""
        first = outage.failed[0]
        deadline = self.deadline(evidence, outage.begin_ns)
        if outage.recovered is None:
            verdict = deadline.missing("a successful response")
            if not isinstance(verdict, Refuted):
                return verdict
            explanation = _explain_lasting_outage(outage, deadline.bound_ns, evidence)
            return deadline.refuted(verdict.anomaly.kind, explanation, operations=(first,))
        shown = tuple(dict.fromkeys((first, outage.failed[-1], outage.recovered)))
        explanation = (
            deadline.describe("a successful response"),
            "The response was late:",
            *(f"  {format_with_times(operation)}" for operation in shown),
        )
        return deadline.refuted("late", explanation, operations=shown)


def _explain_lasting_outage(outage: Outage, bound_ns: int, evidence: Evidence) -> tuple[str, ...]:
    """Return the explanation of an outage after which no request succeeded."""
    first = outage.failed[0]
    problem = "requests kept failing for more than" if len(outage.failed) > 1 else "a request did not succeed within"
    lines = [f"After the heal, {problem} {milliseconds(bound_ns)}:"]
    lines += [f"  {format_with_times(each)}" for each in dict.fromkeys((first, outage.failed[-1]))]
    # A system that still answers, but only with errors, may have been left in that state by a race.
    if first.outcome is Kind.FAIL and (racing := _find_race_before(first, evidence)):
        lines.append("The last two successful requests before that were concurrent:")
        lines += [f"  {format_with_times(each)}" for each in racing]
    return tuple(lines)


def _find_race_before(failed: Operation, evidence: Evidence) -> list[Operation]:
    """Return the last two operations that succeeded before `failed` began, or [] unless they overlap."""
    succeeded = (each for each in evidence.history.operations if each.outcome is Kind.OK)
    earlier = [each for each in succeeded if (each.completion or 0) < failed.invocation]
    if len(earlier) < 2 or (earlier[-2].completion or 0) < earlier[-1].invocation:
        return []
    return earlier[-2:]


def requests_after_heal(timeline: Timeline) -> list[Operation]:
    """Return the operations that were invoked after the heal or never completed, except failures at absent nodes."""
    return [
        each
        for each in timeline.evidence.history.operations
        if each.invoked_ns is not None and (each.invoked_ns >= (timeline.heal_ns or 0) or each.completion is None)
        if each.outcome is Kind.OK
        or not (each.node in timeline.removed or is_during(each, timeline.down[each.node or ""]))
    ]


def measure_outages(requests: Sequence[Operation], bound_ns: int, timeline: Timeline) -> list[tuple[Outage, int]]:
    """Return each outage after the heal with its proven length. A success is an outage, too, since it may be slow."""
    requests = [each for each in requests if _begin_ns(each) >= (timeline.heal_ns or 0)]
    outages = [Outage((each,), each) for each in requests if each.outcome is Kind.OK]
    if len(outages) < len(requests):
        by_client = group_by(requests, lambda each: client_of_session(each.session))
        by_target = group_by(requests, lambda each: _target(each, timeline.evidence))
        outages += [outage for group in (*by_client.values(), *by_target.values()) for outage in _outages(group)]
    return [(outage, _length_ns(outage, bound_ns, timeline)) for outage in outages]


def retry_in_sequence(requests: Sequence[Operation], bound_ns: int, timeline: Timeline, checker: str) -> Undecided:
    """Return the verdict that asks one client to repeat these requests, so that they cannot conflict with each other."""
    distinct = {_target(each, timeline.evidence): each for each in requests}
    retries = [replace(each, session=requests[-1].session) for each in distinct.values()]
    recovered_ns = (timeline.heal_ns or 0) + bound_ns
    at_ns = recovered_ns if timeline.ended_ns < recovered_ns else timeline.ended_ns + bound_ns
    return ask_to_retry(retries, timeline.evidence, at_ns=at_ns, bound_ns=bound_ns, checker=checker)


def _target(operation: Operation, evidence: Evidence) -> tuple[Hashable, ...]:
    return operation.action, identity(operation.key), as_sent(operation, evidence).node


def _unresolved(requests: Sequence[Operation], evidence: Evidence) -> list[Operation]:
    """Return the unsuccessful requests whose action, key or node had no later success."""
    first = next((at for at, each in enumerate(requests) if each.outcome is not Kind.OK), len(requests))
    working: set[tuple[int, Hashable]] = set()
    unresolved = []
    for each in reversed(requests[first:]):
        parts = {(at, part) for at, part in enumerate(_target(each, evidence)) if part is not None}
        if each.outcome is Kind.OK:
            working |= parts
        elif not parts <= working:
            unresolved.append(each)
    return unresolved[::-1]


def _outages(requests: Iterable[Operation]) -> Iterator[Outage]:
    failed: list[Operation] = []
    for operation in requests:
        if operation.outcome is not Kind.OK:
            failed.append(operation)
        elif failed:
            yield Outage(tuple(failed), operation)
            failed.clear()
    if failed:
        yield Outage(tuple(failed), None)


def _length_ns(outage: Outage, bound_ns: int, timeline: Timeline) -> int:
    """Return the time from the start of an outage to the end of its last operation that was not cut off.

    Operations that were cut off count if one client waited longer than the bound in total, and each waited longer than
    the success that followed, which shows that their timeout was sufficient.
    """
    waits_ns = [waited_ns(each, timeline) for each in outage.failed]
    had_time = outage.recovered is not None and waited_ns(outage.recovered, timeline) < min(waits_ns)
    clients = {client_of_session(each.session) for each in outage.failed}
    counts_all = had_time and sum(waits_ns) > bound_ns and len(clients) == 1
    ends_ns = [
        _begin_ns(each) + wait_ns
        for each, wait_ns in zip(outage.failed, waits_ns, strict=True)
        if counts_all or not is_cut_off(each, bound_ns, timeline)
    ]
    return max(ends_ns, default=outage.begin_ns) - outage.begin_ns


def _begin_ns(operation: Operation) -> int:
    return operation.invoked_ns or 0


def format_with_times(operation: Operation) -> str:
    begin = f"invoked at {milliseconds(_begin_ns(operation))}"
    if operation.completed_ns is None:
        return f"{begin}, never completed: {operation}"
    return (
        f"{begin}, {operation.outcome.value} at {milliseconds(operation.completed_ns)}: {format_with_error(operation)}"
    )
