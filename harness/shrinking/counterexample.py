"""Shrinking passes that go straight to what a failure probably needs: its counterexample, and one crash.

Delta debugging would need dozens of replays to get there. It may also never arrive: if a crash must fall within a sync,
removing any earlier operation moves the sync away from a fixed time, and changes the count of a trigger.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import Final

from msgspec.structs import replace

from ...histories.session_names import client_of_session
from ...histories.values import freeze, identity
from ..plan import Fault, Occurrence, Plan, PlannedOperation
from .edits import truncate_at, with_faults
from .failure import Failure, Proposals
from .faults import list_started_faults

OTHER_SEEDS: Final = (0, 1)
SUSPECTS_MAX: Final = 3
"""The number of crashes that are tried alone."""

EARLY_COUNTS: Final = (1, 2)
"""The occurrences of a trigger that a plan with a few operations can reach."""

EARLY_REPLY: Final = "reply_during_sync"

BACKGROUND_EVENTS: Final = frozenset({"send", "message", "timer", "set_timer", "cancel_timer"})
"""The events that occur without any operation. Their count is only a less stable way to give a time."""


def keep_counterexample(failure: Failure) -> Proposals:
    """Keep only the operations of the counterexample, with one crash or else with all faults."""
    plan = failure.plan
    kept = _with_all_final_reads(list(_find_planned_operations(failure)), plan)
    if not 0 < 2 * len(kept) < len(plan.operations):
        return
    started = list_started_faults(failure)
    choices = [(each,) for each in _list_suspects(failure)]
    timed = tuple(each for each in started.values() if (each.at_ns or 0) <= failure.at_ns)
    for seed in (plan.seed, *OTHER_SEEDS):
        for faults in (*choices, timed):
            candidate = with_faults(replace(plan, operations=kept, seed=seed), faults)
            if (yield truncate_at(candidate, failure.at_ns + plan.client_timeout_ns)):
                return


def keep_one_trigger(failure: Failure) -> Proposals:
    """Keep all operations, and one crash at an early occurrence of its trigger."""
    if len(failure.plan.faults) == 1 and has_stable_trigger(failure.plan.faults[0]):
        return
    for fault in filter(has_stable_trigger, _list_suspects(failure)):
        if (yield with_faults(failure.plan, [fault])):
            return


def has_stable_trigger(fault: Fault) -> bool:
    """Return whether the fault's trigger is likely to follow its event when other parts of the plan are removed."""
    return fault.on is not None and fault.on.k in EARLY_COUNTS and not _is_background(fault.on)


def _is_background(on: Occurrence) -> bool:
    return on.event.partition(":")[0] in BACKGROUND_EVENTS


def _find_planned_operations(failure: Failure) -> Iterator[PlannedOperation]:
    """Yield the planned operations of the counterexample, at the times at which they were invoked."""
    remaining: defaultdict[object, list[PlannedOperation]] = defaultdict(list)
    for each in sorted(failure.plan.operations, key=attrgetter("at_ns")):
        remaining[each.client].append(each)
    for invoked in failure.run.evidence.history.operations:
        # A client may skip or postpone some of its operations.
        queue = remaining[client_of_session(invoked.session)]
        matching = (each for each in queue if (each.action, freeze(each.key)) == (invoked.action, invoked.key))
        if planned := next(matching, None):
            queue.remove(planned)
            if invoked.invocation in failure.counterexample:
                yield replace(planned, at_ns=invoked.invoked_ns or 0, probe="")


def _with_all_final_reads(kept: Sequence[PlannedOperation], plan: Plan) -> tuple[PlannedOperation, ...]:
    """Replace each final read with those of its key at all nodes. One alone cannot show that replicas disagree."""
    final_ns = plan.phases.final_ns
    final = [each for each in plan.operations if each.at_ns >= final_ns and not each.probe]
    calls = {_call_of(each) for each in kept if each.at_ns >= final_ns}.intersection(map(_call_of, final))
    others = [each for each in kept if each.at_ns < final_ns or _call_of(each) not in calls]
    return (*others, *(each for each in final if _call_of(each) in calls))


def _call_of(operation: PlannedOperation) -> object:
    return identity(freeze((operation.action, operation.key, operation.argument)))


def _list_suspects(failure: Failure) -> list[Fault]:
    """Return crashes to try alone: the first during the counterexample, or the last if there is no counterexample."""
    operations = failure.run.evidence.history.operations
    starts_ns = [each.invoked_ns or 0 for each in operations if each.invocation in failure.counterexample]
    begin_ns = min(starts_ns, default=0)
    started = list_started_faults(failure)
    suspects = []
    for at in started if starts_ns else reversed(started):
        fault, timed = failure.plan.faults[at], started[at]
        if fault.fault != "crash" or not begin_ns <= (timed.at_ns or 0) <= failure.at_ns:
            continue
        follows_reply = fault.on is not None and fault.on.event == EARLY_REPLY
        if starts_ns and fault.cause == "power-loss" and not follows_reply:  # it may have hit such a reply by chance
            on = Occurrence("*", EARLY_REPLY)
            nodes = () if len(timed.nodes) == 1 else timed.nodes
            suspects.append(replace(timed, at_ns=None, on=on, after_ns=1, undo_after_ns=0, nodes=nodes))
        if fault.on and not _is_background(fault.on):
            suspects += [replace(fault, on=replace(fault.on, k=k)) for k in EARLY_COUNTS]
        else:
            suspects.append(timed)
    return list(dict.fromkeys(suspects))[:SUSPECTS_MAX]
