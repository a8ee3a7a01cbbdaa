"""Checkers for availability after the heal and during a lasting fault, and for the CAP experiment."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple, TypeAlias

import msgspec

from ....checkers.assess import Linearizable
from ....checkers.runs.deadline import ask_to_retry, is_cut_off
from ....checkers.runs.timeline import FOREVER, Timeline
from ....checkers.verdict import Anomaly, Refuted, RunChecker, Undecided, Upheld, Verdict, conclude, is_vacuous
from ....harness.campaigns.hints import Hint
from ....harness.simulator.run import Run
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.session_names import client_of_session
from ....histories.values import to_json
from ....specs.objects.kv import KeyValue
from .operations import READS
from .timing import recovery_ns, settings_of
lazy from ....checkers.runs.notes import milliseconds
lazy from ....checkers.runs.recovery import Recovery, find_unserved
lazy from ....checkers.runs.unread import describe_unread, find_unread
lazy from ....harness.plan_edits import map_times
lazy from ...cited_operations import anomaly_from_operations, asked_node

ATTEMPTS: Final = 3
"""The number of attempts that must all fail before a node counts as unavailable."""

RECOVERY_FACTOR: Final = 10
"""How much longer `recovery_ns` is in the rerun that tests whether the nodes only need more time."""

NO_LASTING_FAULT: Final = (
    "the run has no lasting partition or crash; that needs at least 2 nodes and one of these faults"
)


class StablePeriod(NamedTuple):
    """A period in which no fault begins or ends.

    Attributes:
        begin_ns: The start of the period.
        end_ns: The end of the period.
        sides: The sets of live nodes that can communicate, each with the clients that a partition confines to it.
        cause: The event that began the period, as a noun phrase.
    """

    begin_ns: int
    end_ns: int
    sides: tuple[tuple[str, ...], ...]
    cause: str

    def operations(self, node: str, evidence: Evidence, *, after_ns: int = 0) -> list[Operation]:
        """Return the operations within the period that were sent to the node by a client that can reach it."""
        elsewhere = {name for side in self.sides if node not in side for name in side}
        return [
            each
            for each in evidence.history.operations
            if self.begin_ns + after_ns <= (each.invoked_ns or 0)
            and (each.completed_ns or FOREVER) < self.end_ns
            and asked_node(each, evidence.history) == node
            and f"c{client_of_session(each.session)}" not in elsewhere
        ]


def after_heal(evidence: Evidence) -> StablePeriod | None:
    """Return the period from the heal on, or None if the run ended before it."""
    timeline = Timeline(evidence)
    live = tuple(node for node in evidence.trace.nodes if node not in timeline.permanently_crashed)
    return None if timeline.heal_ns is None else StablePeriod(timeline.heal_ns, FOREVER, (live,), "the heal")


def lasting_fault(evidence: Evidence) -> StablePeriod | None:
    """Return the period of the run's fault, or None unless it has just one, which is a crash or has two sides."""
    faults = Timeline(evidence).faults
    if len({(fault.kind, fault.time) for fault in faults}) != 1:
        return None
    targets: list[Any] = [fault.target for fault in faults]
    if faults[0].kind == "crash":
        live = tuple(node for node in evidence.trace.nodes if node not in targets)
        return StablePeriod(*faults[0].time, (live,), f"the crash of {', '.join(targets)}")
    if faults[0].kind != "partition" or not isinstance(targets[0], tuple) or len(targets[0]) != 2:
        return None
    sides = " | ".join(" ".join(_nodes(side, evidence)) or "the rest" for side in targets[0])
    return StablePeriod(*faults[0].time, targets[0], f"the partition {sides}")


def _nodes(side: Sequence[str], evidence: Evidence) -> list[str]:
    return [name for name in side if name in evidence.trace.nodes]


def propose_more_time(
    find_period: Callable[[Evidence], StablePeriod | None], run: Run, anomaly: Anomaly
) -> Iterator[Hint]:
    """Yield the hint for a failure of `Available`, with a plan that waits longer before the requests that count."""
    period, bound_ns = find_period(run.evidence), recovery_ns(settings_of(run.evidence))
    if period is None or anomaly.kind != "unavailable":
        return
    due_ns, longer_ns = period.begin_ns + bound_ns, RECOVERY_FACTOR * bound_ns
    plan = map_times(run.plan, lambda at_ns: at_ns + longer_ns - bound_ns if at_ns >= due_ns else at_ns)
    yield Hint(
        f"The nodes recover if they get {milliseconds(longer_ns)}: list their timeouts in `settings`, or set `recovery_ns`.",
        msgspec.structs.replace(plan, settings={**plan.settings, "recovery_ns": longer_ns}),
    )


Suffices: TypeAlias = Callable[[int, str, Evidence], bool]
"""Returns whether this many connected nodes must be able to serve this action."""


def is_majority(connected: int, _action: str, evidence: Evidence) -> bool:
    """Return whether the connected nodes are a majority."""
    return 2 * connected > len(evidence.trace.nodes)


@dataclass(frozen=True, kw_only=True)
class Available:
    """Checks that enough connected nodes serve every action, once they have had `recovery_ns` to recover.

    Attributes:
        period: Finds the period to check.
        suffices: Selects the sides that must serve an action.
        at_every_node: Whether each node of such a side must serve or redirect. Otherwise one node is enough.
    """

    period: Callable[[Evidence], StablePeriod | None]
    suffices: Suffices = is_majority
    at_every_node: bool = False

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted if `ATTEMPTS` attempts at each node that could have served an action all failed.

        The run is extended if all attempts at one of these nodes were cut off.
        """
        period, bound_ns = self.period(evidence), recovery_ns(settings_of(evidence))
        if period is None:
            reason = NO_LASTING_FAULT if self.period is lasting_fault else "the run ended before the heal"
            return Undecided(reason, is_vacuous=True, checker="available")
        timeline, served, anomaly, retries = Timeline(evidence), 0, None, list[Operation]()
        for nodes, requests in self._obligations(period, evidence, bound_ns):
            served += sum(each.outcome is Kind.OK for each in requests)
            for action, unserved in find_unserved(requests).items():
                if Recovery(timeline, attempts=ATTEMPTS).check(unserved, nodes).retries:
                    continue  # the plan has too few probes of this action
                cut_off = Recovery(timeline, bound_ns=bound_ns).check(unserved, nodes).retries
                retries += cut_off
                if anomaly is None and not cut_off:
                    anomaly = anomaly_from_operations(
                        "unavailable",
                        f"No {action} sent to {', '.join(nodes)} succeeded, even {milliseconds(bound_ns)} after {period.cause}.",
                        list({asked_node(each, evidence.history): each for each in unserved}.values()),
                        f"The last of {ATTEMPTS} or more attempts at each node is shown.",
                    )
        if anomaly is None and retries:
            return ask_to_retry(retries, evidence, at_ns=timeline.ended_ns, bound_ns=bound_ns, checker="available")
        vacuous = "" if served else "no request went to enough connected nodes after they had time to recover"
        return conclude(
            anomaly, vacuous=vacuous, checker="available", operations=served, evidence={"bound_ns": bound_ns}
        )

    def _obligations(
        self, period: StablePeriod, evidence: Evidence, bound_ns: int
    ) -> Iterator[tuple[list[str], list[Operation]]]:
        """Yield each group of nodes with the requests for the actions that one of them must serve, puts first."""
        for side in period.sides:
            nodes = _nodes(side, evidence)
            for group in [[node] for node in nodes] if self.at_every_node else [nodes]:
                sent = [each for node in group for each in period.operations(node, evidence, after_ns=bound_ns)]
                sent.sort(key=lambda each: each.action != "put")
                yield group, [each for each in sent if self.suffices(len(nodes), each.action, evidence)]


@dataclass(frozen=True)
class IfKeysReadable:
    """Keeps a checker from upholding a run in which no final get of a written key succeeded. The key may be lost."""

    checker: RunChecker

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the checker's verdict, or Undecided. Gets that came early or were cut off are repeated.

        The run is vacuous if a node stays down, because the key may need that node.
        """
        verdict, timeline = self.checker(evidence), Timeline(evidence)
        unread = _unread_gets(evidence, timeline)
        if not unread or not (isinstance(verdict, Upheld) or is_vacuous(verdict)):
            return verdict
        bound_ns = recovery_ns(settings_of(evidence))
        last = {(each.key, asked_node(each, evidence.history)): each for each in unread}
        due_ns = (timeline.heal_ns or 0) + bound_ns
        retries = [op for op in last.values() if (op.invoked_ns or 0) < due_ns or is_cut_off(op, bound_ns, timeline)]
        if retries:
            at_ns = max(due_ns, timeline.ended_ns)
            return ask_to_retry(retries, evidence, at_ns=at_ns, bound_ns=bound_ns, checker=verdict.checker)
        reason = f"{to_json(unread[0].key)} may be lost: after all faults had ended, {describe_unread(unread)}"
        return Undecided(reason, is_vacuous=bool(timeline.permanently_crashed), checker=verdict.checker)


def _unread_gets(evidence: Evidence, timeline: Timeline) -> list[Operation]:
    """Return the final gets of the keys that had an acknowledged write, and that every live node failed to read."""
    final_ns = timeline.begin_ns("final") or FOREVER
    early = [each for each in evidence.history.operations if (each.invoked_ns or 0) < final_ns]
    written = {each.key for each in early if each.action not in READS and each.outcome is Kind.OK}
    final = [each for each in evidence.history.operations if (each.invoked_ns or 0) >= final_ns]
    unread = find_unread([each for each in final if each.action == "get" and each.key in written])
    asked = {(each.key, asked_node(each, evidence.history)) for each in unread}
    live = [node for node in evidence.trace.nodes if node not in timeline.permanently_crashed]
    return [each for each in unread if all((each.key, node) in asked for node in live)]


def check_gives_up_availability(evidence: Evidence) -> Verdict:
    """Check that a store gives up availability, not consistency, when clients use both sides of a partition.

    It cannot keep both (Gilbert and Lynch, "Brewer's conjecture and the feasibility of consistent, available,
    partition-tolerant web services", 2002, theorem 1). A run counts only if the store accepted a write before the
    partition, and then left a request without a successful response.
    """
    period = lasting_fault(evidence)
    if period is None or len(period.sides) != 2:
        return Undecided(NO_LASTING_FAULT, is_vacuous=True, checker="cap")
    verdict = Linearizable(KeyValue()).check(evidence.history)
    if isinstance(verdict, Refuted):
        headline = f"During {period.cause}, the store gave up consistency: it is not CP."
        found = verdict.anomaly
        return replace(
            verdict, anomaly=Anomaly("gave-up-consistency", (headline, *found.explanation), found.operations)
        )
    if isinstance(verdict, Undecided) and not verdict.is_vacuous:  # a CP store may serve no read at all
        return verdict
    requests = [each for node in evidence.trace.nodes for each in period.operations(node, evidence)]
    unserved = sum(each.outcome is not Kind.OK for each in requests)
    has_worked = any(
        each.action == "put" and each.outcome is Kind.OK and (each.completed_ns or 0) < period.begin_ns
        for each in evidence.history.operations
    )
    if not has_worked or not unserved:
        reason = "the partition hindered no request" if has_worked else "no write succeeded before the partition"
        return Undecided(reason, is_vacuous=True, checker="cap")
    cap_class = "CP" if isinstance(verdict, Upheld) else "undecided"  # without a read, consistency was not shown
    counts = {"class": cap_class, "requests": len(requests), "unserved": unserved}
    return Upheld(checker="cap", method="it gave up availability", operations=len(requests), evidence=counts)
