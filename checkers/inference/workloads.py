"""Recognition of standard workloads from their arguments and results, and the choice of a checker for each.

The invariant checkers are slow to import and rarely needed, so each workload imports its own.
"""
# ruff: noqa: PLC0415

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

from ...histories.values import Map, identity
from ...specs.model import Model
from ...specs.objects.append_list import AppendList
from ...specs.objects.bank import Bank as BankModel
from ...specs.objects.counter import Counter as CounterModel
from ...specs.objects.element_set import ElementSet
from ...specs.objects.registry import MODELS
from ..verdict import Checker
from .shapes import NOTHING, Shapes


class KnownWorkload(NamedTuple):
    """A recognized workload. The fields have the same meaning as in `InferenceResult`."""

    name: str
    note: str = ""
    model: Model[Any] | None = None
    checker: Checker | None = None
    problem: str = ""


_AMBIGUOUS_ARRAYS: Final = (
    "reads return arrays, which could be a register's value or the list of all values written so far. "
    "If it is a single value, record it without the array"
)

WRITE_SET_NAME: Final = "set of writes"


def log() -> KnownWorkload:
    from ..invariants import Logs

    return KnownWorkload("log", "treated as a log: its operations send and poll", checker=Logs())


def long_forks() -> KnownWorkload:
    from ..invariants import LongFork

    note = "treated as a long-fork test: each key is written once, and read with others"
    return KnownWorkload("long forks", note, checker=LongFork())


def match_workload(shapes: Shapes) -> KnownWorkload | None:
    """Return the first workload that matches the operations, if any."""
    return next(filter(None, (matcher(shapes) for matcher in _MATCHERS)), None)


def guess_workload(shapes: Shapes) -> KnownWorkload:
    """Return the simplest guessable model that has these actions, or a problem that asks the user to choose one."""
    actions = sorted(shapes.actions)
    candidates = [name for name, model in MODELS.items() if model.actions.issuperset(actions)]
    listed = ", ".join(actions)
    for name in candidates:
        if MODELS[name].is_guessable and actions:
            return KnownWorkload(name, f"the model {name} was guessed from the actions {listed}", model=MODELS[name]())
    if not actions:
        return KnownWorkload("", problem="the history has no client operations")
    if candidates:
        options = " or ".join(f"--model {name}" for name in candidates)
        return KnownWorkload("", problem=f"the actions {listed} do not determine a model; pass {options}")
    missing = f"the action {actions[0]!r}" if len(actions) == 1 else f"all of the actions {listed}"
    problem = f"no built-in model has {missing}; see `upheld list models`, or pass --model file.py:Model"
    return KnownWorkload("", problem=problem)


def _match_bank(shapes: Shapes) -> KnownWorkload | None:
    if "transfer" not in shapes.actions or not shapes.actions <= {"read", "transfer"}:
        return None
    from ..invariants import Bank

    if isinstance(shapes.history.header.initial, Map):
        return KnownWorkload("bank", "treated as a bank: the history has transfers", model=BankModel(), checker=Bank())
    note = "treated as a bank: the history has transfers. The initial balances are unknown, so only totals are compared"
    return KnownWorkload("bank", note, checker=Bank())


def _match_set(shapes: Shapes) -> KnownWorkload | None:
    adds = shapes.actions - {"read"}
    if len(adds) != 1 or not adds <= {"add", "broadcast"} or not _returns_type(shapes, "read", tuple):
        return None
    from ..invariants import Set, SetFull

    (add,) = adds
    checker = Set(adds=(add,)) if _reads_come_last(shapes) else SetFull(adds=(add,))
    return KnownWorkload("set", f"treated as a set: reads return arrays of the arguments of {add}", checker=checker)


def _match_element_set(shapes: Shapes) -> KnownWorkload | None:
    """Match a set with removals or membership tests."""
    if not shapes.actions <= ElementSet.actions or not shapes.actions & {"contains", "remove"}:
        return None
    reports_changes = any(result is False for result in shapes.distinct_results("add", "remove"))
    note = "treated as a set: elements are added, and removed or looked up"
    return KnownWorkload("set", note, model=ElementSet(reports_changes=reports_changes))


def _match_write_set(shapes: Shapes) -> KnownWorkload | None:
    """Match writes whose values are all returned by each read."""
    if (
        shapes.actions != {"write", "read"}
        or not _returns_type(shapes, "read", tuple)
        or tuple in shapes.arguments("write")
    ):
        return None
    if not _reads_list_writes(shapes):
        return KnownWorkload("register", problem=_AMBIGUOUS_ARRAYS)
    from ..invariants import WriteOrder

    note = "treated as a set of writes whose order is checked: reads return arrays of written values"
    return KnownWorkload(WRITE_SET_NAME, note, checker=WriteOrder())


def _reads_list_writes(shapes: Shapes) -> bool:
    """Return whether only one value is written, or some read returns several values that were all written."""
    written = {identity(value) for value in shapes.distinct_arguments("write")}
    read_sets = (
        {*map(identity, result)}
        for result in shapes.distinct_results("read")
        if isinstance(result, tuple) and len(result) != 1
    )
    return len(written) == 1 or any(len(each) > 1 and each <= written for each in read_sets)


def _match_list(shapes: Shapes) -> KnownWorkload | None:
    """Match appends to lists, as opposed to the strings of a key-value store."""
    if "append" not in shapes.actions or shapes.arguments("append") <= NOTHING | {str}:
        return None
    if shapes.actions <= {"append", "get"} and _returns_type(shapes, "get", tuple):
        note = "treated as a list: reads return arrays of appended values"
        return KnownWorkload("append-list", note, model=AppendList(read="get"))
    return KnownWorkload(
        "lists", problem="no checker for this yet: lists with operations other than append and a read of the whole list"
    )


def _match_counter(shapes: Shapes) -> KnownWorkload | None:
    if shapes.actions != {"add", "read"} or not _returns_type(shapes, "read", int):
        return None
    if not shapes.arguments("add") <= NOTHING | {int}:
        return None
    return KnownWorkload(
        "counter", "treated as a counter: numbers are added, and reads return a number", model=CounterModel()
    )


def _match_queue(shapes: Shapes) -> KnownWorkload | None:
    if not shapes.actions or not shapes.actions <= {"enqueue", "dequeue", "drain"}:
        return None
    from ..invariants import Queue, TotalQueue

    if "drain" in shapes.actions:
        return KnownWorkload(
            "queue", "treated as a drained queue: every enqueued element must be dequeued", checker=TotalQueue()
        )
    note = "treated as an unordered queue; pass --model queue to check FIFO order"
    return KnownWorkload("queue", note, checker=Queue())


def _match_unique_ids(shapes: Shapes) -> KnownWorkload | None:
    if shapes.actions != {"generate"}:
        return None
    if not shapes.results("generate").isdisjoint(NOTHING):
        return KnownWorkload("unique ids", problem="some results do not include the generated ID")
    parts = [
        part
        for result in shapes.distinct_results("generate")
        if isinstance(result, tuple)
        for part in {*map(identity, result)}
    ]
    if len({*parts}) < len(parts):
        problem = "some results are overlapping arrays, and each could be one ID or several; record IDs as strings"
        return KnownWorkload("unique ids", problem=problem)
    from ..invariants import UniqueIds

    return KnownWorkload(
        "unique ids", "treated as a unique ID generator: the only action is generate", checker=UniqueIds()
    )


def _match_echo(shapes: Shapes) -> KnownWorkload | None:
    if shapes.actions != {"echo"}:
        return None
    from ..invariants import Echo

    return KnownWorkload("echo", "treated as an echo service", checker=Echo())


_MATCHERS: Final[Sequence[Callable[[Shapes], KnownWorkload | None]]] = (
    _match_bank,
    _match_set,
    _match_element_set,
    _match_write_set,
    _match_list,
    _match_counter,
    _match_queue,
    _match_unique_ids,
    _match_echo,
)


def _returns_type(shapes: Shapes, read: str, result_type: type) -> bool:
    """Return whether the action returns values of type `result_type`, and otherwise only null or nothing."""
    return result_type in shapes.results(read) and shapes.results(read) <= NOTHING | {result_type}


def _reads_come_last(shapes: Shapes) -> bool:
    """Return whether every ok read was invoked after all updates had completed."""
    pairing, reads = shapes.history.pairing, shapes.history.columns.has_action({"read"})[shapes.invocations]
    return bool(pairing.ended[~reads].max(initial=-1) < pairing.began[reads & shapes.is_ok].min(initial=2**62))
