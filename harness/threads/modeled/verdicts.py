"""Checks one run of threads for hangs, unexpected exceptions and inconsistent histories."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, TypeAlias

from msgspec.structs import replace

from ....checkers.assess import assess
from ....checkers.linearizability import Linearizable
from ....checkers.step_limits import check_with_recheck
from ....checkers.verdict import Anomaly, Refuted, Undecided, is_vacuous
from ....histories.event import Event, Kind, Missing
from ....histories.history import Header, History
from ....histories.values import same
from ....specs.model import Call, Model, acknowledgements, is_pure, model_name, shard_of
from ....specs.objects import MODELS, MultiRegister
from ..control.thread import Stuck
from ..execution import StressRun

BlocksWhenAlone: TypeAlias = Callable[[Sequence[Event], Sequence[Event]], bool]
"""Given the additions to an object and the blocked invocations, returns whether these also block when run alone."""


def check(
    execution: StressRun, model: Model[Any], blocks_when_alone: BlocksWhenAlone, levels: str | None = None
) -> Refuted | Undecided | None:
    """Return the problem with a run, or None if its history is linearizable and nothing hangs or raises.

    If `levels` is given, the history must satisfy these isolation levels instead.
    """
    if execution.raised:
        lines = [str(each) for each in execution.raised]
        if isinstance(model, MultiRegister):
            lines.append("if it means that the transaction aborted, name its class with --definite")
        return _refuted(
            "exception",
            "an operation raises an exception that it does not raise in a single thread:",
            lines,
            execution,
            model,
        )
    if not execution.stuck:
        return _check_history(execution.events, model, levels)
    waiting = _pending_invocations(execution.events)
    completed = [event for event in execution.events if event not in waiting]
    violation = _check_history(execution.events if isinstance(model, MultiRegister) else completed, model, levels)
    if violation is not None:
        return violation
    if any(each.is_blocked_externally for each in execution.stuck):
        where = "; ".join(each.description for each in execution.stuck)
        return Undecided(
            f"threads hang or wait for a long time outside the scheduler's control: {where}", checker="stress"
        )
    reason = _why_blocking_is_wrong(execution.stuck, completed, waiting, model, blocks_when_alone)
    return (
        _refuted("hang", reason, [each.description for each in execution.stuck], execution, model) if reason else None
    )


def _why_blocking_is_wrong(
    stuck: Sequence[Stuck],
    completed: Sequence[Event],
    waiting: Sequence[Event],
    model: Model[Any],
    blocks_when_alone: BlocksWhenAlone,
) -> str:
    """Return the reason why the blocked threads are a bug, or "" if they may block.

    A thread may wait for an element while the object is empty. It may wait for capacity while the object is not empty,
    if it also does so without concurrency. This finds lost wakeups without the user declaring which operations block.
    """
    if any(each.is_locked_out for each in stuck):
        return "deadlock, no thread can continue:"
    if isinstance(model, MultiRegister):
        return "no thread can continue:"
    take = next((action for action in sorted(model.actions) if _is_removal(model, action)), None)
    if take is None or not waiting:
        return "no thread can continue:"
    is_empty = _is_empty(completed, replace(waiting[0], action=take), model)
    takers = [event for event in waiting if _is_removal(model, event.action)]
    if len(takers) == len(waiting):
        return "" if is_empty else "threads wait for an element although one is available:"
    return (
        "no thread can continue:"
        if takers or is_empty or not blocks_when_alone(_remaining_additions(completed, take), waiting)
        else ""
    )


def _remaining_additions(completed: Sequence[Event], take: str) -> list[Event]:
    """Return the invocations that added the elements still in the object. Elements are unique."""
    taken = [event.value for event in completed if event.kind is Kind.OK and event.action == take]
    return [
        event for event in completed if event.kind is Kind.INVOKE and event.action != take and event.value not in taken
    ]


def _pending_invocations(events: Sequence[Event]) -> list[Event]:
    """Return the pending invocations."""
    last = {event.process: event for event in events}
    return [event for event in last.values() if event.kind is Kind.INVOKE]


def _is_removal(model: Model[Any], action: str) -> bool:
    """Return whether `action` removes an element and returns it."""
    return action not in acknowledgements(model) and not is_pure(model, Call(action), 1)


def _is_empty(completed: Sequence[Event], taker: Event, model: Model[Any]) -> bool:
    """Return whether a final removal could find the object empty."""
    probe = [replace(taker, kind=kind, value=None) for kind in (Kind.INVOKE, Kind.OK)]
    events = [replace(event, index=at) for at, event in enumerate([*completed, *probe])]
    return _check_history(events, model) is None


def _check_history(events: Sequence[Event], model: Model[Any], levels: str | None = None) -> Refuted | Undecided | None:
    if is_explained_by_completions(events, model):
        return None
    history = _history(events, model)
    verdict = check_with_recheck(
        lambda: (
            assess(history, model=model, consistency=levels).verdict if levels else Linearizable(model).check(history)
        )
    )
    return verdict if isinstance(verdict, Refuted | Undecided) and not is_vacuous(verdict) else None


def history_of(execution: StressRun, model: Model[Any]) -> History:
    """Return the history of a run, with one process per thread."""
    return _history(execution.events, model)


def _history(events: Sequence[Event], model: Model[Any]) -> History:
    name = model_name(model)
    return History.of_events(events, header=Header(model=name if name in MODELS else None))


def is_explained_by_completions(events: Sequence[Event], model: Model[Any]) -> bool:
    """Return whether completion order is a valid linearization. It usually is, which avoids a search."""
    invocations: dict[Any, Event] = {}
    states: dict[Any, Any] = {}
    for event in events:
        if event.kind is Kind.INVOKE:
            invocations[event.process] = event
        elif event.kind is Kind.OK:
            invocation = invocations[event.process]
            argument = None if isinstance(invocation.value, Missing) else invocation.value
            call = Call(event.action, event.key, argument)
            partition = shard_of(model, call)
            state = states.get(partition, model.initial())
            successors = (
                successor
                for successor, result in model.step(state, call)
                if isinstance(event.value, Missing) or same(result, event.value)
            )
            try:
                states[partition] = next(successors)
            except StopIteration:
                return False
    return True


def _refuted(kind: str, first: str, lines: Sequence[str], execution: StressRun, model: Model[Any]) -> Refuted:
    history = history_of(execution, model)
    pending = tuple(operation for operation in history.operations if operation.is_pending)
    anomaly = Anomaly(kind, (first, *(f"  {line}" for line in lines)), operations=pending, history=history)
    return Refuted(
        anomaly,
        checker="stress",
        model=model_name(model),
        method="switching threads",
        operations=len(history.operations),
    )
