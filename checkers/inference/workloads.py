"""Workloads that are known by what their operations ask and answer, and who judges each of them.

The checkers of invariants are slow to import, and most histories need none: a workload imports its own.
"""
# ruff: noqa: PLC0415

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

from ...histories.values import Map, identity
from ...specs.model import Model
from ...specs.objects.append_list import AppendList
from ...specs.objects.bank import Bank as Accounts
from ...specs.objects.counter import Counter as Sum
from ...specs.objects.element_set import ElementSet
from ...specs.objects.registry import MODELS, UNGUESSED
from ..verdict import Checker
from .shapes import NOTHING, Shapes


class KnownWorkload(NamedTuple):
    """What a history is about; the rest is as in `Recognised`."""

    name: str
    note: str = ""
    model: Model[Any] | None = None
    checker: Checker | None = None
    problem: str = ""


_ONE_OR_ALL: Final = (
    "reads answer with arrays, and nobody can tell whether these show what a register holds, or all that was written so "
    "far. If it is one value, record it without the array"
)

WRITES: Final = "set of writes"


def log() -> KnownWorkload:
    """Operations that send and poll."""
    from ..invariants import Logs

    return KnownWorkload("log", "taken for a log: its operations send and poll", checker=Logs())


def long_forks() -> KnownWorkload:
    """Transactions that look for long forks."""
    from ..invariants import LongFork

    note = "taken for a search for long forks: each key is written once, and read with others"
    return KnownWorkload("long forks", note, checker=LongFork())


def recognised(shapes: Shapes) -> KnownWorkload | None:
    """The first workload whose operations look like these, if there is any."""
    return next(filter(None, (looks_like(shapes) for looks_like in _WORKLOADS)), None)


def guessed(shapes: Shapes) -> KnownWorkload:
    """The simplest model that has these actions, or the question which one it is."""
    actions = sorted(shapes.actions)
    able = [name for name, model in MODELS.items() if model.actions.issuperset(actions)]
    named = ", ".join(actions)
    for name in able:
        if name not in UNGUESSED and actions:
            return KnownWorkload(name, f"the model {name} was guessed from the actions {named}", model=MODELS[name]())
    if not actions:
        return KnownWorkload("", problem="the history holds no operation of a client")
    if able:
        which = " or ".join(f"a {name}: say --model {name}" for name in able)
        return KnownWorkload("", problem=f"nothing tells what {named} are done to. It could be {which}")
    problem = (
        f"no checker for this yet: nothing that upheld knows does {named}. `upheld list models` tells what it knows"
    )
    return KnownWorkload("", problem=problem)


def _bank(shapes: Shapes) -> KnownWorkload | None:
    if "transfer" not in shapes.actions or not shapes.actions <= {"read", "transfer"}:
        return None
    from ..invariants import Bank

    if isinstance(shapes.history.header.initial, Map):
        return KnownWorkload("bank", "taken for a bank: it transfers", model=Accounts(), checker=Bank())
    note = "taken for a bank: it transfers. Nobody says what accounts held at first, so totals are compared"
    return KnownWorkload("bank", note, checker=Bank())


def _set(shapes: Shapes) -> KnownWorkload | None:
    adds = shapes.actions - {"read"}
    if len(adds) != 1 or not adds <= {"add", "broadcast"} or not _shows(shapes, "read", tuple):
        return None
    from ..invariants import Set, SetFull

    (add,) = adds
    checker = Set(adds=(add,)) if _reads_come_last(shapes) else SetFull(adds=(add,))
    return KnownWorkload("set", f"taken for a set: reads answer with arrays of what {add} was given", checker=checker)


def _elements(shapes: Shapes) -> KnownWorkload | None:
    """A set whose elements come and go, or are looked for."""
    if not shapes.actions <= ElementSet.actions or not shapes.actions & {"contains", "remove"}:
        return None
    tells = any(answer is False for answer in shapes.shown("add", "remove"))
    note = "taken for a set: elements are added, and removed or looked for"
    return KnownWorkload("set", note, model=ElementSet(tells=tells))


def _writes(shapes: Shapes) -> KnownWorkload | None:
    """Values that are written side by side, and read all at once."""
    if shapes.actions != {"write", "read"} or not _shows(shapes, "read", tuple) or tuple in shapes.arguments("write"):
        return None
    if not _list_writes(shapes):
        return KnownWorkload("register", problem=_ONE_OR_ALL)
    from ..invariants import WriteOrder

    note = "taken for a set of writes, whose order is judged: reads answer with arrays of what was written"
    return KnownWorkload(WRITES, note, checker=WriteOrder())


def _list_writes(shapes: Shapes) -> bool:
    """Whether some read shows two values that were written, and nothing else; or each shows whatever was ever written."""
    written = {identity(value) for value in shapes.given("write")}
    shown = ({*map(identity, told)} for told in shapes.shown("read") if isinstance(told, tuple) and len(told) != 1)
    return len(written) == 1 or any(len(each) > 1 and each <= written for each in shown)


def _lists(shapes: Shapes) -> KnownWorkload | None:
    """Lists that values are appended to, in place of the strings of a key-value store."""
    if "append" not in shapes.actions or shapes.arguments("append") <= NOTHING | {str}:
        return None
    if shapes.actions <= {"append", "get"} and _shows(shapes, "get", tuple):
        note = "taken for a list: reads answer with arrays of what was appended"
        return KnownWorkload("append-list", note, model=AppendList(read="get"))
    return KnownWorkload(
        "lists", problem="no checker for this yet: lists that are written or read in other ways than whole"
    )


def _counter(shapes: Shapes) -> KnownWorkload | None:
    if shapes.actions != {"add", "read"} or not _shows(shapes, "read", int):
        return None
    if not shapes.arguments("add") <= NOTHING | {int}:
        return None
    return KnownWorkload(
        "counter", "taken for a counter: numbers are added, and reads answer with a number", model=Sum()
    )


def _queue(shapes: Shapes) -> KnownWorkload | None:
    if not shapes.actions or not shapes.actions <= {"enqueue", "dequeue", "drain"}:
        return None
    from ..invariants import Queue, TotalQueue

    if "drain" in shapes.actions:
        return KnownWorkload(
            "queue", "taken for a queue that is drained: all that was put in comes out", checker=TotalQueue()
        )
    note = "taken for a queue that keeps no order; --model queue asks for first in, first out"
    return KnownWorkload("queue", note, checker=Queue())


def _unique_ids(shapes: Shapes) -> KnownWorkload | None:
    if shapes.actions != {"generate"}:
        return None
    if not shapes.results("generate").isdisjoint(NOTHING):
        return KnownWorkload("unique ids", problem="some answers do not say which identifier was given out")
    parts = [part for told in shapes.shown("generate") if isinstance(told, tuple) for part in {*map(identity, told)}]
    if len({*parts}) < len(parts):
        question = (
            "some answers are arrays with a part in common: is each one identifier, or several? Record ids as text"
        )
        return KnownWorkload("unique ids", problem=question)
    from ..invariants import UniqueIds

    return KnownWorkload("unique ids", "taken for a source of unique ids: it only generates", checker=UniqueIds())


def _echo(shapes: Shapes) -> KnownWorkload | None:
    if shapes.actions != {"echo"}:
        return None
    from ..invariants import Echo

    return KnownWorkload("echo", "taken for an echo", checker=Echo())


_WORKLOADS: Final[Sequence[Callable[[Shapes], KnownWorkload | None]]] = (
    _bank,
    _set,
    _elements,
    _writes,
    _lists,
    _counter,
    _queue,
    _unique_ids,
    _echo,
)


def _shows(shapes: Shapes, read: str, kind: type) -> bool:
    """Whether the action answers with values of this type, and now and then with nothing."""
    return kind in shapes.results(read) and shapes.results(read) <= NOTHING | {kind}


def _reads_come_last(shapes: Shapes) -> bool:
    """Whether every answered read began after all updates had ended or for ever pending."""
    pairing, reads = shapes.history.pairing, shapes.history.columns.does({"read"})[shapes.begins]
    return bool(pairing.ended[~reads].max(initial=-1) < pairing.began[reads & shapes.answered].min(initial=2**62))
