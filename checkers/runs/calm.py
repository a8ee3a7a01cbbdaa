"""Checks that a cluster settles in a calm period: it keeps its leader, and keeps serving a lone client.

The calm period begins one recovery bound after the heal, the last restart and the last membership change. Most runs end
too soon to show that something *keeps* going wrong in it. The checker therefore upholds a run whose end shows no symptom,
and has any other run extended: by an idle period after a late election, or by a lone client after a failed
request.

A failure is *unexpected* if the previous request with the same action, key and node succeeded. A follower that refuses
every request has none, and an election causes at most one. If every node must serve, any failure is unexpected.

An outage causes few unexpected failures, so it is checked separately: every node must fail the lone client in turn.

The requests of the lone client are two of the longest timeouts apart. It turns to the other nodes if the last four
fail.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import count, pairwise, takewhile
from typing import ClassVar, Final

from msgspec.structs import replace

from ...histories.event import BALANCER, OPERATOR, Kind, Operation
from ...histories.evidence import Evidence
from ...histories.trace import LIFECYCLE, Note
from ..verdict import Undecided, Verdict, conclude
from .deadline import METHOD, Bound, BoundedLiveness, Deadline, as_sent, is_cut_off, nanoseconds, waited_ns
from .progress import every_operation, format_with_times
from .timeline import FOREVER, Period, Timeline, is_during
lazy from ..grouping import group_by
lazy from .delays import delays_of
lazy from .notes import milliseconds, quote

ROUND_TRIPS_MIN: Final = 5
"""How many slow round trips must fit into the shortest timeout."""
SETTLING_PERIODS: Final = 3
"""The time after the faults from which a second election is a symptom."""
IDLE_PERIODS: Final = 40
REQUESTS: Final = 30
"""The length of the idle period, and the number of requests that the lone client sends to a node."""
INCIDENTS_MAX: Final = 3
"""The number of elections, or of unexpected failures, that still counts as occasional."""
FIRST_VALUE: Final = 1_000_000
"""Larger than the values of the workloads, because nodes may rely on unique values."""


@dataclass(frozen=True, kw_only=True)
class Settles(BoundedLiveness):
    """Checks that elections and failures are only occasional in the calm period. `period` is the longest timeout.

    Attributes:
        shortest: The shortest delay that may make a node time out.
        elections: Returns a note for each election.
        counts: Selects the requests that the nodes must serve.
        at_every_node: Whether each node must serve or redirect them. Otherwise one node that rarely fails is enough.
    """

    name: ClassVar[str] = "settles"

    shortest: Bound
    elections: Callable[[Evidence], Sequence[Note]] = lambda _: ()
    counts: Callable[[Operation, Evidence], bool] = every_operation
    at_every_node: bool = False

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check a run. One that asks for an extension is vacuous, since it may never become calm."""
        timeline, delays = Timeline(evidence), delays_of(evidence)
        if ROUND_TRIPS_MIN * delays.round_trip_ns > nanoseconds(self.shortest, evidence):
            return conclude(vacuous="the delays are not far below the timeouts", checker=self.name)
        if (vacuous := self.check_preconditions(timeline)) is not None:
            return vacuous
        if any(all(time.end_ns < FOREVER for time in timeline.down[str(node)]) for node in timeline.removed):
            return conclude(vacuous="a leaving node still runs, and may disrupt the others", checker=self.name)
        changes_ns = [note.time for note in evidence.trace.of_kind(*LIFECYCLE)]
        changes_ns += [event.time or 0 for event in evidence.history.of(OPERATOR, BALANCER)]
        calm = self.deadline(evidence, max([timeline.heal_ns or 0, *changes_ns]))
        final_ns = timeline.begin_ns("final")
        if final_ns is None or final_ns < calm.since_ns:
            return conclude(vacuous="the run has no calm final phase", checker=self.name)
        if (verdict := self._check_leadership(calm, final_ns)) is not None:
            return verdict
        final = [as_sent(each, evidence) for each in evidence.history.operations if (each.invoked_ns or 0) >= final_ns]
        required = [each for each in final if each.outcome is Kind.OK or self._must_succeed(each, timeline)]
        series = list(group_by(required, lambda each: (each.action, each.key, each.node)).values())
        if (verdict := self._check_requests(series, calm)) is not None:
            return verdict
        # A node that has just served a whole series shows that the store is not down.
        is_served = any(len(each) >= REQUESTS and each[-1].outcome is Kind.OK for each in series)
        if not is_served and (verdict := _check_outage(required, calm)) is not None:
            return verdict
        is_at_risk = any(each.outcome is Kind.OK for each in self._expected(series))
        reason = "" if is_at_risk else "too few requests succeeded in the final phase"
        return conclude(vacuous=reason, checker=self.name, method=METHOD, operations=len(required))

    def _must_succeed(self, request: Operation, timeline: Timeline) -> bool:
        is_excused = request.node in timeline.removed or "conflict" in str(request.error).lower()
        return not is_excused and self.counts(request, timeline.evidence)

    def _expected(self, series: Sequence[Sequence[Operation]]) -> Iterator[Operation]:
        """Yield the requests whose failure would be unexpected."""
        for requests in series:
            if self.at_every_node:
                yield from requests
            else:
                yield from (request for previous, request in pairwise(requests) if previous.outcome is Kind.OK)

    def _find_symptoms(self, requests: Sequence[Operation], calm: Deadline) -> list[Operation]:
        """Return the uncontended failures that are unexpected, or follow the recovery in a series with a success."""
        suspects = list(self._expected([requests]))
        if any(each.outcome is Kind.OK for each in requests):
            recovered_ns = calm.since_ns + nanoseconds(self.bound, calm.timeline.evidence)
            suspects = [each for each in requests if each in suspects or (each.invoked_ns or 0) >= recovered_ns]
        return [each for each in suspects if _fails_uncontended(each, calm.timeline)]

    def _check_leadership(self, calm: Deadline, final_ns: int) -> Verdict | None:
        """Return a refutation, a request for an idle period, or None if the leadership has settled."""
        evidence = calm.timeline.evidence
        since_ns = calm.since_ns + delays_of(evidence).lingering_ns
        until_ns = calm.at_ns + IDLE_PERIODS * calm.period_ns
        elections = [note for note in self.elections(evidence) if note.time > since_ns]
        # The load of the final phase may cause elections in a correct cluster.
        idle = [note for note in elections if calm.at_ns <= note.time < min(until_ns, final_ns)]
        if len(idle) > INCIDENTS_MAX:
            shown = idle[: INCIDENTS_MAX + 1]
            explanation = (
                f"The nodes keep electing leaders, {_describe_calm(calm)}:",
                *map(quote, shown),
                "Check that heartbeats reset the election timers, and that the leader does not step down by itself.",
            )
            return calm.refuted("unstable-leader", explanation, facts=shown)
        has_symptom = len(elections) > 1 and elections[-1].time > since_ns + SETTLING_PERIODS * calm.period_ns
        if has_symptom and final_ns < until_ns:
            return Undecided("the run ended during elections", is_vacuous=True, until_ns=until_ns, checker=self.name)
        return None

    def _check_requests(self, series: Sequence[Sequence[Operation]], calm: Deadline) -> Verdict | None:
        """Return a refutation, a request for a lone client, or None. Each series has one action, key and node."""
        timeline = calm.timeline
        probed = {requests[0].node for requests in series if _is_extension(requests, calm)}
        failures = [[each for each in self._expected([requests]) if _fails_alone(each, calm)] for requests in series]
        proven = max(failures, key=len, default=[])
        if len(proven) <= INCIDENTS_MAX:
            symptoms = max((self._find_symptoms(requests, calm) for requests in series), key=len, default=[])
            return _ask_for_lone_client(symptoms[:1], calm) if symptoms and not probed else None
        first = proven[0]
        alike = [each for requests in series for each in requests if each.action == first.action]
        by_node = group_by(alike, lambda each: each.node)
        failing = {node for node, requests in by_node.items() if _is_unreliable(requests, calm)}
        reliable = [node for node in timeline.evidence.trace.nodes if node not in failing | timeline.removed]
        if reliable and not self.at_every_node:
            if probed.intersection(reliable):
                return None
            return _ask_for_lone_client([replace(first, node=node) for node in reliable], calm)
        return _refute_failures(first.node or "the store", proven, calm)


def _is_unreliable(requests: Sequence[Operation], calm: Deadline) -> bool:
    """Return whether a node served none of these requests, or failed a lone client more than occasionally."""
    if all(each.outcome is not Kind.OK for each in requests):
        return True
    return sum(_fails_alone(each, calm) for each in requests) > INCIDENTS_MAX


def _check_outage(requests: Sequence[Operation], calm: Deadline) -> Verdict | None:
    """Return a verdict if the run ends with a lone client's failures. Another node may have become the leader."""
    completed = [each for each in requests if each.completion is not None]
    outage = list(takewhile(lambda each: _fails_alone(each, calm), reversed(completed)))[::-1]
    if len(outage) <= INCIDENTS_MAX:
        return None
    failures = Counter(each.node for each in outage)
    live = [node for node in calm.timeline.evidence.trace.nodes if node not in calm.timeline.removed]
    if any(failures[node] <= INCIDENTS_MAX for node in live):
        # One series after another could miss a leader that moves, and timeouts would end the run before the last one.
        return _ask_for_lone_client([replace(outage[-1], node=node) for node in live], calm, alternates=True)
    return _refute_failures("every node", outage, calm)


def _refute_failures(target: str, failures: Sequence[Operation], calm: Deadline) -> Verdict:
    shown = failures[: INCIDENTS_MAX + 1]
    explanation = (
        f"A lone client's requests to {target} keep failing, {_describe_calm(calm)}:",
        *(f"  {format_with_times(each)}" for each in shown),
        *([f"The first error was {shown[0].error!r}."] if shown[0].error else []),
        "No other request ran at the same time. If the design allows such failures, pass --skip settles.",
    )
    return calm.refuted("keeps-failing", explanation, operations=shown)


def _is_extension(requests: Sequence[Operation], calm: Deadline) -> bool:
    """Return whether the lone client has sent this series. Long waits may have kept it from finishing."""
    return len(requests) >= REQUESTS or any(waited_ns(each, calm.timeline) > calm.bound_ns for each in requests)


def _fails_uncontended(request: Operation, timeline: Timeline) -> bool:
    if request.outcome is Kind.OK or request.completion is None:
        return False
    return request.error == "timeout" or all(each.key != request.key for each in _rivals(request, timeline))


def _rivals(request: Operation, timeline: Timeline, rest_ns: int = 0) -> list[Operation]:
    """Return the other operations that ran during a completed request, or within `rest_ns` before it."""
    time = Period((request.invoked_ns or 0) - rest_ns + 1, (request.completed_ns or 0) - 1)
    operations = timeline.evidence.history.operations
    return [each for each in operations if each.invocation != request.invocation and is_during(each, [time])]


def _fails_alone(request: Operation, calm: Deadline) -> bool:
    """Return whether a request failed although it ran alone in the calm period, and had enough time."""
    if request.outcome is Kind.OK or request.completion is None:
        return False
    if (request.invoked_ns or 0) < calm.at_ns or is_cut_off(request, calm.bound_ns, calm.timeline):
        return False
    # A node may refuse a request while it finishes the previous one, for example by releasing locks.
    rest_ns = 0 if request.error == "timeout" else calm.period_ns
    return not _rivals(request, calm.timeline, rest_ns)


def _ask_for_lone_client(requests: Sequence[Operation], calm: Deadline, *, alternates: bool = False) -> Undecided:
    """Return the verdict that asks for a run in which one client repeats each request, with rests."""
    values = count(FIRST_VALUE + len(calm.timeline.evidence.history.operations))
    repeated = [*requests] * REQUESTS if alternates else [each for each in requests for _ in range(REQUESTS)]
    return Undecided(
        "the run ended while requests were failing",
        is_vacuous=True,
        until_ns=max(calm.at_ns, calm.timeline.ended_ns) + calm.period_ns,
        retries=tuple(replace(each, argument=next(values)) if each.action == "put" else each for each in repeated),
        timeout_ns=calm.bound_ns + 1,
        gap_ns=2 * calm.period_ns,
        checker=Settles.name,
    )


def _describe_calm(calm: Deadline) -> str:
    faults = f"all faults ended at {milliseconds(calm.since_ns)}" if calm.timeline.faults else "there are no faults"
    return f"although {faults} and a round trip takes {milliseconds(delays_of(calm.timeline.evidence).round_trip_ns)}"
