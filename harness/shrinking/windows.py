"""Shrinking passes that cut virtual time out of a plan, which makes every later candidate cheap.

A failure usually needs one outage and the operations around it. A *window* is such a part of the run. Its candidate
keeps what happened in the window with the same timing, and moves it to the start. The operations of the counterexample
that lie outside are put right before and after it.

The seed stays, so the cluster starts as it did. But a removed outage may have changed the leader, so the nodes' names
are rotated until the same role is hit.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from msgspec.structs import replace

from ...specs.workloads.cell_calls import READS
from ..plan import Phases, Plan
from ..plan_edits import map_times, truncate_at, with_renamed_nodes
from .failure import Call, Failure, Proposals, Span
from .started_faults import StartedFault, list_faults_until

MARGINS_PER_RECOVERY: Final = 8
"""The idle time that is kept after an operation is this fraction of the recovery time."""

EARLIER_OUTAGES: Final = (1, 3)
"""The numbers of outages by which a window is extended to the past."""

SHORTENING_MIN: Final = 0.8
"""A candidate must cut the time up to the failure or the heal to this fraction."""


def keep_window(failure: Failure) -> Proposals:
    """Keep the counterexample, and the faults and the related writes of one window. Try the narrowest first."""
    faults = list_faults_until(failure)
    outages = [each for each in faults if each.is_outage]
    for window in dict.fromkeys(_choose_windows(failure, outages)):
        kept = [each for each in faults if _is_within(each, window)]
        candidate = close_gaps(failure, _choose_calls(failure, window), kept)
        if not _is_much_shorter(candidate, failure):
            continue
        has_earlier = any(each.span.start_ns < window.start_ns for each in outages)
        has_victims = any(each.is_outage and len(each.timed.nodes) < candidate.nodes for each in kept)
        for each in (candidate, *(list_rotations(candidate, failure) if has_earlier and has_victims else ())):
            if (yield each):
                return


def remove_idle_time(failure: Failure) -> Proposals:
    """Close the gaps that the removal of operations and faults has left, if that saves much of the run."""
    candidate = close_gaps(failure, failure.select_calls("any"), list_faults_until(failure))
    if _is_much_shorter(candidate, failure):
        yield candidate


def _is_much_shorter(candidate: Plan, failure: Failure) -> bool:
    """Return whether the saving is worth the risk of other timing."""
    return candidate.phases.heal_ns < SHORTENING_MIN * min(failure.at_ns, failure.plan.phases.heal_ns)


def _choose_windows(failure: Failure, outages: Sequence[StartedFault]) -> Iterator[Span]:
    """Yield the outages that are the likeliest cause, then all from there to the failure, and then earlier ones."""
    spans = sorted(each.span for each in outages)
    pivot = find_pivot(failure)
    if pivot is None:
        last_ns = max((each.start_ns for each in spans), default=failure.at_ns)
        first = _join([Span(last_ns, last_ns), *(each for each in spans if each.start_ns == last_ns)])
    else:
        next_ns = min((each.start_ns for each in spans if each.start_ns > pivot.end_ns), default=None)
        during = [each for each in spans if each.overlaps(pivot)]
        first = _join([pivot, *(during or [each for each in spans if each.start_ns == next_ns])])

    # A crash of all nodes can destroy what was written long before, and needs no rotations.
    blackouts = [each.span for each in outages if each.is_crash and len(each.timed.nodes) == failure.plan.nodes]
    yield from [each for each in blackouts if pivot is None or each.start_ns >= pivot.start_ns][:1]
    yield first
    yield Span(first.start_ns, failure.at_ns)
    earlier = [each.start_ns for each in spans if each.start_ns < first.start_ns]
    for count in EARLIER_OUTAGES:
        yield Span(min([first.start_ns, *earlier[-count:]]), failure.at_ns)


def find_pivot(failure: Failure) -> Span | None:
    """Return the time of the last write that the counterexample reveals, or else of a read before its end, if any."""
    heal_ns = failure.plan.phases.heal_ns
    needed = failure.select_calls("counterexample")
    causes = needed if failure.is_about_property else needed[:-1]
    earlier = [each for each in causes if each.planned.at_ns < heal_ns]
    writes = [each for each in earlier if each.planned.action not in READS]
    candidates = writes or earlier
    return candidates[-1].span if candidates else None


def _choose_calls(failure: Failure, window: Span) -> list[Call]:
    """Return the counterexample and the related writes of a window. One earlier write gives the nodes some state."""
    around = Span(window.start_ns, window.end_ns + failure.recovery_ns)
    related = failure.select_calls("write")
    earlier = [each for each in related if each.is_ok and each.ended_ns < window.start_ns]
    last = [] if any(each.is_needed for each in earlier) else earlier[-1:]
    return [each for each in related if each.is_needed or each in last or around.overlaps(each.span)]


def _is_within(fault: StartedFault, window: Span) -> bool:
    """Return whether a window needs a fault. An outage that only touches it belongs to a neighboring one."""
    span = fault.span
    if fault.is_outage and span.start_ns < span.end_ns:
        return span.start_ns < window.end_ns and window.start_ns < span.end_ns
    return span.overlaps(window)


def _join(spans: Sequence[Span]) -> Span:
    return Span(min(each.start_ns for each in spans), max(each.end_ns for each in spans))


def close_gaps(failure: Failure, calls: Sequence[Call], faults: Sequence[StartedFault]) -> Plan:
    """Return the plan of a failure with only these of its calls and faults, and little idle time between them."""
    plan = failure.plan
    needs_heal = any(failure.preconditions.recovery_ns)
    margin_ns = failure.recovery_ns // MARGINS_PER_RECOVERY
    last_ns = plan.phases.heal_ns if needs_heal else failure.at_ns
    busy = [(each.span, margin_ns) for each in calls]
    busy += [(each.span, failure.recovery_ns) for each in faults if each.is_outage]
    busy += [(Span(each.armed.armed_ns, each.span.start_ns), 0) for each in faults if each.armed.armed_ns]
    busy = [(span, wait_ns) for span, wait_ns in busy if span.start_ns < last_ns]

    gaps = []
    free_ns = done_ns = _find_first_success_ns(failure)
    for span, wait_ns in sorted(busy):
        if span.start_ns > free_ns:
            gaps.append(Span(free_ns, span.start_ns))
        free_ns = max(free_ns, span.end_ns + wait_ns)
        done_ns = max(done_ns, span.end_ns + margin_ns)
    # The recovery phase gives time after the last outage. Without it, only the calls of a counterexample mark the end.
    ends_with_calls = needs_heal or any(each.is_needed for each in calls)
    gaps.append(Span(min(done_ns if ends_with_calls else free_ns, last_ns), last_ns))

    return map_times(keep_only(failure, calls, faults), without_gaps(gaps))


def keep_only(failure: Failure, calls: Sequence[Call], faults: Sequence[StartedFault]) -> Plan:
    """Return the plan of a failure with only these calls and faults. It ends after the failure, if the claim allows."""
    plan = replace(
        failure.plan, operations=tuple(each.planned for each in calls), faults=tuple(each.armed for each in faults)
    )
    if any(failure.preconditions.recovery_ns):
        return plan
    # The run ends with its last operation, which gets time to finish if a change makes it slower.
    heal_ns = failure.at_ns + failure.recovery_ns // MARGINS_PER_RECOVERY
    heal_ns = min(heal_ns, max(plan.phases.heal_ns, failure.at_ns + 1))
    phases = Phases(heal_ns, heal_ns, heal_ns, heal_ns + plan.client_timeout_ns)
    return replace(truncate_at(plan, failure.at_ns + 1), phases=phases)


def without_gaps(gaps: Sequence[Span]) -> Callable[[int], int]:
    """Return the function that moves a time to where it is once these intervals are cut out."""

    def move(at_ns: int) -> int:
        return at_ns - sum(min(at_ns, each.end_ns) - each.start_ns for each in gaps if each.start_ns < at_ns)

    return move


def _find_first_success_ns(failure: Failure) -> int:
    """Return the start of the first call that succeeded. Before it, the service may still be starting."""
    starts_ns = [each.planned.at_ns for each in failure.calls if each.is_ok]
    return min(starts_ns, default=failure.at_ns)


def list_rotations(plan: Plan, failure: Failure) -> Iterator[Plan]:
    """Yield the plan with its nodes' names rotated, separately among those that clients contact and the others."""
    if not failure.preconditions.has_equal_targets:
        return
    contacted = {each.node for each in failure.plan.operations}
    groups = [[node for node in plan.node_ids if (node in contacted) == is_in] for is_in in (True, False)]
    for shift in range(1, max(map(len, groups))):
        names = {node: group[(at + shift) % len(group)] for group in groups for at, node in enumerate(group)}
        yield with_renamed_nodes(plan, names)
