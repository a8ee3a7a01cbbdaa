"""Finds out whether a cluster has stopped serving for good.

Requests that go unserved at the end of a run prove nothing, because a fault may be active or an election under way. Such
a run is repeated with a long calm period after it, in which new clients send requests to every node.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import islice, takewhile
from typing import Final

from msgspec.structs import replace

from ...checkers.invariants.invariant import quote
from ...checkers.maelstrom import category_of
from ...checkers.runs.recovery import Recovery, find_unserved
from ...checkers.runs.timeline import Timeline
from ...checkers.verdict import Anomaly, Refuted, Verdict, undecided_on
from ...histories.acceptance import is_accepted
from ...histories.event import Kind, Operation
from ...histories.values import freeze
from ...impl.node import SECOND, Error, Invocation
from ...specs.model import Call
from ..plan import Plan, PlannedOperation
from ..plan_edits import extend_until
from ..shrinking.failure import Preconditions
from ..simulator.run import Run
from .plans import SAMPLED_INVOCATIONS, Setup, plan_operation, read_settings

ACCEPT_NAME: Final = "stall"
ANY_ACTION: Final = "request"

PROBES_PER_NODE: Final = 24
"""The number of random requests that each node gets in the calm period."""

MISMATCHES: Final = (f"error {Error.KEY_DOES_NOT_EXIST}", f"error {Error.PRECONDITION_FAILED}")
"""The errors with which a working node rejects a `cas`."""


def may_have_stalled(run: Run) -> bool:
    """Return whether the run ends with a silent node, or with an action that fails at every node with clients.

    In a search, it is enough that an action has not succeeded since the heal.
    """
    nodes = {each.node for each in run.plan.operations}.difference(run.plan.forsaken)
    recovery, heal_ns = Recovery(Timeline(run.evidence)), run.plan.phases.heal_ns
    since_heal = find_unserved(each for each in run.evidence.history.operations if (each.invoked_ns or 0) >= heal_ns)
    is_search = read_settings(run.plan).is_search
    for category, unserved in _last_unserved(run):
        is_unserved_since_heal = is_search and unserved[-1] in since_heal.get(category, ())
        if is_unserved_since_heal or not recovery.check(unserved, nodes).retries:
            return True
    return any(_silent_nodes(run))


def with_calm_period(setup: Setup, seed: int) -> Plan:
    """Return the plan of a seed with the calm period before its final phase."""
    plan, invocations = setup.draw(seed)
    plan, calm_ns = setup.after_start(plan), 2 * setup.stall_ns
    nodes = [node for node in plan.node_ids if node not in plan.forsaken]
    first, count = 1 + max((each.client for each in plan.operations), default=0), PROBES_PER_NODE * len(nodes)
    timeout_ns = max(plan.client_timeout_ns, setup.full_timeout_ns)
    probes = []
    for number in range(count):
        at_ns = plan.phases.quiet_ns + number * calm_ns // count
        probes.append(replace(plan_operation(first + number, at_ns, next(invocations), nodes), timeout_ns=timeout_ns))
    probes += _missing_probes(probes[count // 2 :], invocations)
    longer = extend_until(plan, plan.phases.final_ns + calm_ns)
    phases = longer.phases
    return replace(
        longer,
        operations=(*longer.operations, *probes),
        settings=plan.settings | {"stall_ns": setup.stall_ns, "availability": 0.0},  # the original run had enough
        phases=replace(phases, quiet_ns=phases.quiet_ns + calm_ns, end_ns=phases.end_ns + timeout_ns),
    )


def _missing_probes(probes: Sequence[PlannedOperation], invocations: Iterator[Invocation]) -> list[PlannedOperation]:
    """Return a request for each action that the random probes do not send to some node, just before its last probe."""
    asked = {(each.node, category_of(Call(each.action, None, freeze(each.argument)))) for each in probes}
    earlier_ns, missing = (probes[1].at_ns - probes[0].at_ns) // 2, list[PlannedOperation]()
    for node, last in {each.node: each for each in probes}.items():
        for each in islice(invocations, SAMPLED_INVOCATIONS):
            if (target := (node, category_of(Call(each.action, None, freeze(each.argument))))) not in asked:
                asked.add(target)
                probe = plan_operation(probes[-1].client + 1 + len(missing), last.at_ns - earlier_ns, each, [node])
                missing.append(replace(probe, timeout_ns=last.timeout_ns))
    return missing


@dataclass(frozen=True, kw_only=True)
class StallPreconditions(Preconditions):
    """Keeps the whole calm period during shrinking, because a few unserved requests do not show a stall.

    Attributes:
        probes: The requests of the calm period, as `_list_probes` returns them.
    """

    probes: Sequence[tuple[int, str]]

    def allows(self, plan: Plan) -> bool:
        return super().allows(plan) and _list_probes(plan) == self.probes


def stall_preconditions(plan: Plan, sizes: frozenset[int]) -> Preconditions:
    """Return the preconditions for shrinking a stall."""
    calm_ns = 2 * read_settings(plan).stall_ns
    return StallPreconditions(sizes=sizes, recovery_ns=(calm_ns, 0), keeps_majority=True, probes=_list_probes(plan))


def _list_probes(plan: Plan) -> list[tuple[int, str]]:
    """Return the offset and action of each request in the calm period that has its own client and its whole timeout."""
    phases, requests = plan.phases, Counter(each.client for each in plan.operations)
    begin_ns = phases.quiet_ns - 2 * read_settings(plan).stall_ns
    return sorted(
        (each.at_ns - begin_ns, each.action)
        for each in plan.operations
        if begin_ns <= each.at_ns < phases.quiet_ns
        and requests[each.client] == 1
        and each.at_ns + each.timeout_ns <= phases.end_ns
    )


def find_stall(run: Run) -> Verdict | None:
    """Return the verdict on a run with a calm period if its cluster has stalled, or else None."""
    settings, phases = read_settings(run.plan), run.plan.phases
    begin_ns, nodes = phases.quiet_ns - settings.stall_ns, set(run.plan.node_ids).difference(run.plan.forsaken)
    if not settings.stall_ns or begin_ns - phases.heal_ns < settings.stall_ns:  # shrinking may have shortened it
        return None
    recovery = Recovery(Timeline(run.evidence), due_ns=begin_ns)
    for category, unserved in _last_unserved(run):
        first = unserved[0]
        late, unasked = recovery.check(unserved, nodes)
        if first not in late and not unasked:
            text = (
                f"no {category} succeeded from {(first.invoked_ns or 0) / SECOND:.1f} s to the end at "
                f"{run.ended_ns / SECOND:.1f} s, although the faults ended at {phases.heal_ns / SECOND:.1f} s and every "
                "node that was up was asked"
            )
            if settings.needs_majority:
                anomaly = Anomaly(
                    "unavailable", (f"The cluster stopped serving: {text}.", f"  {quote(first)}"), (first,)
                )
                return Refuted(anomaly, checker="availability", operations=len(run.evidence.history.operations))
            advice = f"pass --accept {ACCEPT_NAME} to allow this, or --availability majority to refute it"
            reason = f"the cluster stopped serving: {text}; {advice}"
            return undecided_on(run.evidence.history, reason, checker="availability")
    for node, unanswered in _silent_nodes(run):
        since_ns, last_ns = (each.invoked_ns or 0 for each in (unanswered[0], unanswered[-1]))
        if since_ns < begin_ns <= last_ns:
            reason = (
                f"{node} stopped answering at {since_ns / SECOND:.1f} s in a run without faults, and had not resumed at "
                f"{run.ended_ns / SECOND:.1f} s; pass --accept {ACCEPT_NAME} to allow this"
            )
            return undecided_on(run.evidence.history, reason, checker="availability")
    return None


def find_unrepeated_stall(run: Run, repeated: Run, stall_ns: int) -> Verdict | None:
    """Return an undecided verdict if `run` served nothing for its last `stall_ns`, but its repetition did.

    In real time a repetition can take another course. Its calm period then says nothing about the first run.
    """
    unserved, quiet_ns = dict(_last_unserved(run)).get(ANY_ACTION), run.plan.phases.quiet_ns
    since_ns = (unserved[0].invoked_ns or 0) if unserved else quiet_ns
    differs = _count_served(repeated, since_ns, quiet_ns) > _count_served(run, since_ns, quiet_ns)
    if quiet_ns - since_ns < stall_ns or not differs:
        return None
    reason = (
        f"the cluster stopped serving: no request succeeded from {since_ns / SECOND:.1f} s to the end at "
        f"{run.ended_ns / SECOND:.1f} s. A second run did not stop there, so it is unknown whether the first would have "
        f"recovered; pass --accept {ACCEPT_NAME} to allow this"
    )
    return undecided_on(run.evidence.history, reason, checker="availability")


def _count_served(run: Run, since_ns: int, until_ns: int) -> int:
    """Count the successes in a period. A stall may have some: of an accepted action, or simultaneous with its start."""
    served = (each for each in run.evidence.history.operations if each.outcome is Kind.OK)
    return sum(since_ns <= (each.invoked_ns or 0) and (each.completed_ns or 0) < until_ns for each in served)


def _last_unserved(run: Run) -> Iterator[tuple[str, list[Operation]]]:
    """Yield the requests after the last that succeeded, if any: of all actions together, and then of each action."""
    accepted = read_settings(run.plan).accept
    if is_accepted("run", ACCEPT_NAME, accepted):
        return
    groups: dict[str, list[Operation]] = defaultdict(list)
    for operation in run.evidence.history.operations:
        is_writing_transaction = category_of(operation) != operation.action
        if is_writing_transaction and is_accepted("run", "commits", accepted):
            continue
        may_be_answer = operation.action == "cas" and str(operation.error).partition(":")[0] in MISMATCHES
        if not is_accepted("action", operation.action, accepted) and not may_be_answer:
            groups[ANY_ACTION].append(operation)
            groups[category_of(operation)].append(operation)
    for category, operations in groups.items():
        if unserved := list(takewhile(lambda each: each.outcome is not Kind.OK, reversed(operations))):
            yield category, unserved[::-1]


def _silent_nodes(run: Run) -> Iterator[tuple[str, list[Operation]]]:
    """In a run without faults, yield each node that served a request but let its last ones time out, with those."""
    plan = run.plan
    if plan.faults or plan.forsaken or is_accepted("run", ACCEPT_NAME, read_settings(plan).accept):
        return
    node_of: dict[object, str] = {each.client: each.node for each in plan.operations}
    for node in plan.node_ids:
        asked = [each for each in run.evidence.history.operations if node_of.get(each.session) == node]
        completed = [each for each in asked if each.completion is not None]
        unanswered = list(takewhile(lambda each: each.error == "timeout", reversed(completed)))
        if unanswered and any(each.outcome is Kind.OK for each in asked):
            yield node, unanswered[::-1]
