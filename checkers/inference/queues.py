"""Inference of queues: the order that their action names define, empty dequeues, and the lengths that additions return."""

from __future__ import annotations

from typing import Any, Final

from ...histories.event import Kind
from ...specs.model import Model
from ...specs.objects.bag import Bag
from ...specs.objects.deque import Deque
from ...specs.objects.peeking_deque import PeekingDeque
from ...specs.objects.queue import Queue, Stack
from ...specs.objects.reporting_queue import ReportingQueue
from .decisions import checked, ignored, unchecked
from .names import names_in, recorded_names
from .view import OperationView
from .workloads import Alternative, KnownWorkload, LossCheck, StrongerReading
lazy from .. import invariants
lazy from .lost_updates import find_lost_enqueue

_OPPOSITE_ENDS: Final = (
    ({"lpush"}, {"rpop", "brpop"}),
    ({"rpush"}, {"lpop", "blpop"}),
    ({"push"}, {"shift"}),
    ({"append"}, {"popleft"}),
)
"""The names of additions at one end of a list, each with the names of removals at the other."""


def infer_queue(view: OperationView) -> KnownWorkload:
    """Return the workload of a history of enqueues, dequeues, peeks and drains."""
    if "drain" not in view.actions and _is_fifo(view):
        return KnownWorkload("queue", "treated as a FIFO queue: the actions name opposite ends", model=Queue())
    fifo = StrongerReading("a FIFO queue", Queue(), "--model queue", "bag")
    if "peek" in view.actions and "drain" not in view.actions:
        return KnownWorkload("queue", "treated as an unordered queue", model=Bag(), stronger=fifo)
    empty = view.has_action("dequeue") & view.is_ok & ~view.has_value(view.result)
    is_exact = not empty.any()  # the elements of an unordered queue are independent, unless it is found empty
    if "drain" in view.actions:
        is_exact = is_exact and not _takes_after_drain(view)
        view.apply(ignored("result", "a dequeue may find nothing until the last enqueue has completed"), empty)
        reason = "a drained queue is checked without its peeks"
        decision = unchecked("result", reason, "record a drain as dequeues, and pass --model queue")
        view.apply(decision, view.has_action("peek") & view.is_ok)
        note = "treated as a drained queue: every enqueued element must be dequeued"
        description = "a queue that keeps each client's order and has no duplicates"
        unordered = StrongerReading(
            "an unordered queue without duplicates",
            None,
            "--model jepsen-queue",
            "total-queue",
            invariants.Queue(),
            is_exact=is_exact,
        )
        stronger = StrongerReading(
            description,
            None,
            "",
            "jepsen-queue",
            checker=invariants.Queue(fifo=True),
            otherwise=unordered,
            is_exact=is_exact,
        )
        return KnownWorkload("queue", note, checker=invariants.TotalQueue(), stronger=stronger)
    if empty.any():
        decision = ignored("result", "an unordered queue may return nothing although it has elements")
        view.apply(decision._replace(remedy="to check it, pass --model bag or --model queue"), empty)
        bag = StrongerReading(
            "an unordered queue that returns nothing only if it is empty", Bag(), "--model bag", "jepsen-queue"
        )
        fifo = fifo._replace(otherwise=bag)
    losses = LossCheck(find_lost_enqueue, "jepsen-queue", "--model bag or --model queue") if empty.any() else None
    if (view.has_action("dequeue") & view.has_outcome(Kind.FAIL)).any():  # models ignore a failure that says "empty"
        losses = LossCheck(find_lost_enqueue, "jepsen-queue", "--model total-queue", is_implied=False)
    return KnownWorkload(
        "queue",
        "treated as an unordered queue",
        checker=invariants.Queue(),
        stronger=fifo,
        losses=losses,
        is_exact=is_exact,
    )


def _takes_after_drain(view: OperationView) -> bool:
    """Return whether an element came out after a drain, which may therefore have left it behind."""
    drained_at = view.pairing.ended[view.has_action("drain") & view.is_ok].min(initial=2**62)
    later = view.has_action("dequeue", "drain") & view.is_ok & (view.pairing.began > drained_at)
    return any(each != () for each in view.values_at(view.result, later))


def suggest_containers(view: OperationView) -> str:
    """Return a problem that names the containers which have all the actions, a peek among them, or ""."""
    fitting = [
        f"--model {model.name}"
        for model in (Queue(), Stack())
        if len(names := names_in(model, view.actions)) == len(view.actions)
        and len({*names.values()}) == len(model.actions)
    ]
    listed = ", ".join(sorted(view.actions))
    return f"the actions {listed} do not determine a model; pass {' or '.join(fitting)}" if fitting else ""


def _is_fifo(view: OperationView) -> bool:
    adds, removals = recorded_names(view, "enqueue"), recorded_names(view, "dequeue")
    return bool(adds and removals) and any(adds <= one and removals <= other for one, other in _OPPOSITE_ENDS)


def check_lengths(view: OperationView, model: Model[Any] | None) -> KnownWorkload | None:
    """Return a queue that checks the results of LPUSH and RPUSH, or None if they are no lengths or it has no order."""
    adds = view.actions & {"enqueue", "push", "push_front", "push_back"}
    if not recorded_names(view, *adds) <= {"lpush", "rpush"} or view.results(*adds) != {int}:
        return None
    rows = view.has_action(*adds) & view.is_ok
    if view.distinct_results(*adds) in ([0], [1]) or (view.result[rows] == view.argument[rows]).all():
        return None  # acknowledgements, or echoes
    queue = _ordered_queue(view) if model is None else model
    if type(queue) not in {Queue, Stack, Deque, PeekingDeque}:
        return None
    assert isinstance(queue, Queue)
    view.apply(checked("result", "it is the new length"), rows)
    note = "" if model else "treated as a list: the actions name its ends, and additions return its length"
    reason = "lengths are checked only if the elements are in order and a quick search decides"
    decision = unchecked("result", reason, "shorter lists are easier to check")
    actions = tuple(sorted(adds))
    fallback = Alternative(
        queue, tuple((each, decision) for each in actions), without_results=actions, is_fallback=True
    )
    return KnownWorkload(queue.name, note, ReportingQueue(queue), alternative=fallback)


def _ordered_queue(view: OperationView) -> Queue | None:
    if view.actions <= Queue.actions:
        return Queue() if _is_fifo(view) else None
    if view.actions <= Deque.actions:
        return Deque()
    return PeekingDeque() if view.actions <= PeekingDeque.actions else None
