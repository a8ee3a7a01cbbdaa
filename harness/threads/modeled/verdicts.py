"""Checks one run of threads for hangs and for a history that the model does not allow."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, TypeAlias

from msgspec.structs import replace

from ....checkers.assess import assess
from ....checkers.coverage import account_for_input
from ....checkers.linearizability import LinearizabilityCheck
from ....checkers.step_limits import check_with_recheck
from ....checkers.verdict import Refuted, Undecided, is_vacuous
from ....histories.event import Event, Kind, Missing
from ....histories.history import Header, History
from ....histories.values import Value, same
from ....specs.model import Call, Model, acknowledgements, is_by_process, is_pure, is_shipped, model_name, shard_of
from ....specs.objects import MODELS, KeyValue, MultiRegister
from ....specs.objects.bounded_queue import BlockingQueue, BoundedQueue
from ....specs.objects.mutex import Mutex
from ....specs.objects.popping_map import PoppingMap
from ....specs.objects.semaphore import Semaphore, UnboundedSemaphore
from ..oracle import refutation, uncontrolled_hang
from ..recording import StressRun
from .blocking import BLOCKED, BlockingAsResult

BlocksWhenAlone: TypeAlias = Callable[[Sequence[Event], Sequence[Event]], bool]
"""Given the additions to an object and the blocked invocations, returns whether these also block when run alone."""


def check_events(
    run: StressRun, events: Sequence[Event], model: Model[Any], blocks_when_alone: BlocksWhenAlone, levels: str | None
) -> Refuted | Undecided | None:
    """Return the problem with a run, or None if its history is linearizable and nothing hangs.

    If `levels` is given, the history must satisfy these isolation levels instead.
    """
    if not run.stuck:
        return _check_history(events, model, levels)
    waiting = _pending_invocations(events)
    completed = [event for event in events if event not in waiting]
    violation = _check_history(events if isinstance(model, MultiRegister) else completed, model, levels)
    if violation is not None:
        return violation
    if (undecided := uncontrolled_hang(run)) is not None:
        return undecided
    reason = _why_blocking_is_wrong(run, completed, waiting, model, blocks_when_alone)
    lines = [each.description for each in run.stuck]
    return refutation("hang", reason, lines, history_of(events, model)) if reason else None


def _why_blocking_is_wrong(
    run: StressRun,
    completed: Sequence[Event],
    waiting: Sequence[Event],
    model: Model[Any],
    blocks_when_alone: BlocksWhenAlone,
) -> str:
    """Return the reason why the blocked threads are a bug, or "" if they may block.

    A thread may wait for an element while the object is empty. It may wait for capacity while the object is not empty,
    if it also does so without concurrency. This finds lost wakeups without the user declaring which operations block.
    A user's model can also declare it, by having no step for the call.
    """
    if waiting and not is_shipped(model):
        blocking = BlockingAsResult(model)
        if all(_could_return(completed, event, BLOCKED, blocking) for event in waiting):
            return ""
    is_lock = isinstance(model, Mutex | Semaphore | UnboundedSemaphore)
    if is_lock and all(event.action == "acquire" for event in waiting):
        is_held = all(_could_return(completed, event, False, model) for event in waiting)
        return "" if is_held else f"{run.noun}s wait for a lock that is free:"
    if any(each.is_locked_out for each in run.stuck):
        return f"deadlock, no {run.noun} can continue:"
    if isinstance(model, MultiRegister | KeyValue | PoppingMap):
        return f"no {run.noun} can continue:"
    take = next((action for action in sorted(model.actions) if _is_removal(model, action)), None)
    if take is None or not waiting:
        return f"no {run.noun} can continue:"
    read = "peek" if isinstance(model, BlockingQueue) else take  # its removal never returns null
    is_empty = _could_return(completed, replace(waiting[0], action=read, value=None), None, model)
    takers = [event for event in waiting if _is_removal(model, event.action)]
    if len(takers) == len(waiting):
        return "" if is_empty else f"{run.noun}s wait for an element although one is available:"
    if takers:
        return f"no {run.noun} can continue:"
    may_hold_elements = not is_empty or any(event.kind is Kind.INFO for event in completed)
    additions = _remaining_additions(completed, take)
    capacity = model.as_deque.room if isinstance(model, BoundedQueue) else 0
    is_full = may_hold_elements and len(additions) >= capacity and blocks_when_alone(additions, waiting)
    return "" if is_full else f"no {run.noun} can continue, although the object has capacity for another element:"


def _remaining_additions(completed: Sequence[Event], take: str) -> list[Event]:
    """Return the invocations whose elements may still be in the object. Each removal cancels one of them."""
    taken = [event.value for event in completed if event.kind is Kind.OK and event.action == take]
    additions = [event for event in completed if event.kind is Kind.INVOKE and event.action != take]
    remaining = []
    for event in additions:
        if event.value in taken:
            taken.remove(event.value)
        else:
            remaining.append(event)
    return remaining


def _pending_invocations(events: Sequence[Event]) -> list[Event]:
    """Return the pending invocations."""
    last = {event.process: event for event in events}
    return [event for event in last.values() if event.kind is Kind.INVOKE]


def _is_removal(model: Model[Any], action: str) -> bool:
    """Return whether `action` removes an element and returns it."""
    return action not in acknowledgements(model) and not is_pure(model, Call(action), 1)


def _could_return(completed: Sequence[Event], invocation: Event, result: Value, model: Model[Any]) -> bool:
    """Return whether the invocation, as a final call, could have this result."""
    probe = [invocation, replace(invocation, kind=Kind.OK, value=result)]
    events = [replace(event, index=at) for at, event in enumerate([*completed, *probe])]
    return _check_history(events, model) is None


def _check_history(events: Sequence[Event], model: Model[Any], levels: str | None = None) -> Refuted | Undecided | None:
    if is_explained_by_completions(events, model):
        return None
    history = history_of(events, model)
    if levels:
        verdict = check_with_recheck(lambda: assess(history, model=model, consistency=levels).verdict)
    else:  # The events were made in the model's form, so there is nothing to interpret.
        verdict = check_with_recheck(lambda: account_for_input(LinearizabilityCheck(model).check(history), history))
    return verdict if isinstance(verdict, Refuted | Undecided) and not is_vacuous(verdict) else None


def history_of(events: Sequence[Event], model: Model[Any]) -> History:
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
            call = Call(event.action, event.key, argument, event.process if is_by_process(model) else None)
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
