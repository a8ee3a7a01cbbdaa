"""Shrinking passes that go straight to what a failure probably needs: its counterexample, and one crash.

Delta debugging would need dozens of replays to get there. It may also never arrive: if a crash must fall within a sync,
removing any earlier operation moves the sync away from a fixed time, and changes the count of a trigger.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from math import ceil
from typing import Final

from msgspec.structs import replace

from ...checkers.minimal import ddmin
from ..faults.steps import step_of
from ..plan import Fault, Occurrence, Plan
from ..plan_edits import with_faults
from .failure import Call, Failure, Proposals, Span
from .started_faults import StartedFault, list_faults_until
from .windows import close_gaps, keep_only, list_rotations

SUSPECTS_MAX: Final = 3
"""The number of crashes that are tried alone."""

OUTAGES_MAX: Final = 6
"""The number of outages to which a call is moved."""

LEADS_PER_RECOVERY: Final = 100
"""Divides the recovery time to give a call's lead over an outage: enough to reach a worker, but not to finish."""

FEW_OPERATIONS: Final = 12
"""With more, the operations cost so much of a replay that they are reduced before the faults."""

EARLY_COUNTS: Final = (1, 2)
"""The occurrences of a trigger that a plan with a few operations can reach."""

EARLY_REPLY: Final = "reply_during_sync"

BACKGROUND_EVENTS: Final = frozenset({"send", "message", "timer", "set_timer", "cancel_timer"})
"""The events that occur without any operation. Their count is only a less stable way to give a time."""


def keep_counterexample_and_trigger(failure: Failure) -> Proposals:
    """Keep only the operations of the counterexample, and one crash that an event during them triggers."""
    needed = failure.select_calls("counterexample")
    if not needed:
        return
    begin_ns = needed[0].span.start_ns
    faults = list_faults_until(failure)
    is_leader_unknown = any(each.is_outage and each.span.start_ns < begin_ns for each in faults)
    crashes = [each for each in faults if each.is_crash and each.span.start_ns >= begin_ns]
    for crash in crashes[:SUSPECTS_MAX]:
        for fault in _list_triggered(crash, needed):
            candidate = close_gaps(failure, needed, [crash._replace(armed=fault)])
            for each in (candidate, *(list_rotations(candidate, failure) if is_leader_unknown else ())):
                if (yield each):
                    return


def keep_call_at_one_outage(failure: Failure) -> Proposals:
    """Keep one outage, and the call that `always` or `eventually` has cited. Move that call to the outage's start.

    The call's work may have waited in a queue until the outage hit it. Without the others, it would be done by then.
    """
    needed = failure.select_calls("counterexample")
    if not (failure.is_about_property and needed) or failure.plan.size == (1, 1):
        return
    if any(map(step_of, failure.plan.faults)):  # a time would say less than the step
        return
    call = needed[0]
    outages = [each for each in list_faults_until(failure) if each.is_outage and each.span.end_ns >= call.span.start_ns]
    lead_ns = failure.recovery_ns // LEADS_PER_RECOVERY
    for outage in outages[:OUTAGES_MAX]:
        start_ns = outage.span.start_ns
        # During a pause or a partition, a node may also be given work that it never receives.
        for at_ns in (start_ns - lead_ns,) if outage.is_crash else (start_ns - lead_ns, start_ns + 1):
            moved = call._replace(planned=replace(call.planned, at_ns=max(0, at_ns)), ended_ns=start_ns + lead_ns)
            candidate = close_gaps(failure, [moved], [outage._replace(armed=outage.timed)])
            for each in (candidate, *list_rotations(candidate, failure)):
                if (yield each):
                    return


def _list_triggered(crash: StartedFault, needed: Sequence[Call]) -> Iterator[Fault]:
    """Yield the forms of a crash that follow an event of these calls, if it began during one."""
    if not any(each.span.overlaps(Span(crash.span.start_ns, crash.span.start_ns)) for each in needed):
        return
    armed, timed = crash.armed, crash.timed
    if armed.on is not None and not _is_background(armed.on):
        yield armed
    if timed.cause == "power-loss" and (armed.on is None or armed.on.event != EARLY_REPLY):
        # It may have hit such a reply by chance.
        nodes = () if len(timed.nodes) == 1 else timed.nodes
        yield replace(timed, at_ns=None, on=Occurrence("*", EARLY_REPLY), after_ns=1, undo_after_ns=0, nodes=nodes)


def keep_counterexample(failure: Failure) -> Proposals:
    """Keep the operations of the counterexample, or else more and more of the others. No time changes."""
    faults = list_faults_until(failure)
    for relevance in ("counterexample", "write", "key", "any"):
        calls = failure.select_calls(relevance)
        candidate = keep_only(failure, calls, faults)
        if calls and (candidate.size == failure.plan.size or (yield candidate)):
            return


def remove_quarters_of_operations(failure: Failure) -> Proposals:
    """Remove quarters of the operations outside the counterexample, while there are many and one of them can go."""
    others = _list_others(failure)
    while len(others) > FEW_OPERATIONS:
        size = ceil(len(others) / 4)
        kept = others
        for start in reversed(range(0, len(others), size)):
            rest = [at for at in kept if at not in others[start : start + size]]
            if (yield _with_others(failure, rest)):
                kept = rest
        if kept is others:
            return
        others = kept


def remove_other_operations(failure: Failure) -> Proposals:
    """Remove operations outside the counterexample by delta debugging."""
    yield from ddmin(_list_others(failure), partial(_with_others, failure))


def _list_others(failure: Failure) -> list[int]:
    """Return the indices of the ordinary calls that the counterexample does not need."""
    return [at for at, each in enumerate(failure.calls) if each.relevance not in {"counterexample", "probe"}]


def _with_others(failure: Failure, others: Sequence[int]) -> Plan:
    kept = (each.planned for at, each in enumerate(failure.calls) if each.is_needed or at in others)
    return replace(failure.plan, operations=tuple(kept))


def keep_one_trigger(failure: Failure) -> Proposals:
    """Keep all operations, and one of the last triggered crashes. That is for a failure without a counterexample."""
    if failure.counterexample or len(failure.plan.faults) <= 1:
        return
    crashes = [each.armed for each in list_faults_until(failure) if each.is_crash]
    triggered = [each for each in crashes if each.on is not None and not _is_background(each.on)]
    for fault in reversed(triggered[-SUSPECTS_MAX:]):
        if (yield with_faults(failure.plan, [fault])):
            return


def has_stable_trigger(fault: Fault) -> bool:
    """Return whether the fault's trigger is likely to follow its event when other parts of the plan are removed."""
    if step_of(fault):
        return True
    return fault.on is not None and fault.on.k in EARLY_COUNTS and not _is_background(fault.on)


def _is_background(on: Occurrence) -> bool:
    return on.event.partition(":")[0] in BACKGROUND_EVENTS
