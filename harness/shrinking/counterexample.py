"""Shrinking passes that go straight to what a failure probably needs: its counterexample, and one crash.

Delta debugging would need dozens of replays to get there. It may also never arrive: if a crash must fall within a sync,
removing any earlier operation moves the sync away from a fixed time, and changes the count of a trigger.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from ...checkers.minimal import ddmin
from ..plan import Fault, Occurrence, Plan
from .edits import with_faults
from .failure import Failure, Proposals
from .faults import list_started_faults
from .windows import close_gaps, keep_only, list_timed_faults

SUSPECTS_MAX: Final = 3
"""The number of crashes that are tried alone."""

EARLY_COUNTS: Final = (1, 2)
"""The occurrences of a trigger that a plan with a few operations can reach."""

EARLY_REPLY: Final = "reply_during_sync"

BACKGROUND_EVENTS: Final = frozenset({"send", "message", "timer", "set_timer", "cancel_timer"})
"""The events that occur without any operation. Their count is only a less stable way to give a time."""


def keep_counterexample_and_trigger(failure: Failure) -> Proposals:
    """Keep only the operations of the counterexample, and one crash at an early occurrence of its trigger."""
    needed = failure.select_calls("counterexample")
    if not needed:
        return
    # The first crash among the calls only keeps the time between them that a restart needs.
    crashes = [each for each in list_timed_faults(failure) if each.fault == "crash"]
    crashes = [each for each in crashes if (each.at_ns or 0) >= needed[0].planned.at_ns]
    candidate = close_gaps(failure, needed, crashes[:1])
    for fault in _list_suspects(failure):
        if fault.on and (yield with_faults(candidate, [fault])):
            return


def keep_counterexample(failure: Failure) -> Proposals:
    """Keep the operations of the counterexample, or else more and more of the others. No time changes.

    A fault with an unstable trigger gets the time at which it started. If that does not work, the run is only cut off.
    """
    plan = failure.plan
    started = list_started_faults(failure)
    triggered = [plan.faults[at] for at in started]
    stable = [plan.faults[at] if has_stable_trigger(plan.faults[at]) else timed for at, timed in started.items()]
    choices = [(failure.select_calls(relevance), stable) for relevance in ("counterexample", "write", "key", "any")]
    for calls, faults in (*choices, (failure.select_calls("any"), triggered)):
        candidate = keep_only(failure, calls, faults)
        if calls and (candidate.size == plan.size or (yield candidate)):
            return


def remove_other_operations(failure: Failure) -> Proposals:
    """Remove operations outside the counterexample by delta debugging."""
    calls = failure.select_calls("any")

    def keep(others: Sequence[int]) -> Plan:
        kept = (each.planned for at, each in enumerate(calls) if each.is_needed or at in others)
        return replace(failure.plan, operations=tuple(kept))

    yield from ddmin([at for at, each in enumerate(calls) if not each.is_needed], keep)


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
