"""Other names that clients have for actions which the models know."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Final

import msgspec
import numpy as np

from ...histories.event import Missing
from ...histories.history import History
from ...histories.values import to_json
from ...specs.objects.registry import MODELS
from .objects import names_beside_others
from .shapes import Shapes

_FIRST_READ: Final = "read-init"
"""Asks a register what it holds before anybody wrote to it."""

_WORDS: Final = {
    "read": (
        "r",
        _FIRST_READ,
        "load",
        "fetch",
        "lookup",
        "look-up",
        "query",
        "retrieve",
        "hget",
        "mget",
        "multi-get",
        "get-many",
    ),
    "write": ("w", "store", "save", "set", "update", "hset"),
    "cas": ("compare-and-set", "compare-and-swap", "compare-and-exchange", "test-and-set", "cmpxchg"),
    "delete": ("del", "remove", "unset", "erase"),
    "enqueue": ("enq", "offer", "publish", "produce"),
    "dequeue": ("deq", "take", "consume", "receive", "recv"),
    "increment": ("inc", "incr"),
    "decrement": ("dec", "decr"),
    "acquire": ("lock", "try-lock", "try-acquire"),
    "release": ("unlock",),
    "generate": ("next-id", "new-id", "generate-id", "get-id", "uuid", "new-uuid", "nextval"),
}
_MEANS: Final = {other: action for action, others in _WORDS.items() for other in others}

_BY_KEY: Final = {"read": "get", "write": "put"}
"""What maps of cells call it."""

_CELLS: Final = frozenset({"read", "write", "get", "put", "append", "cas", "delete"})
_OF_MAPS: Final = frozenset({"get", "put", "append", "delete"})


ELEMENTS: Final = frozenset({"add", "contains", "read", "remove"})
"""What is done to a set whose elements come and go. Beside other actions, to remove is to delete."""

USUAL: Final = frozenset(
    {"broadcast", "decrement", "drain", "echo", "generate", "increment", "subtract"}.union(
        *(model.actions for model in MODELS.values())
    )
) - {"set"}
"""The actions that models and checkers of workloads know. A map that is `set` may lose what it holds only if somebody says so."""


_KINDS: Final = (
    *(model.actions for model in MODELS.values()),
    frozenset({"enqueue", "dequeue", "drain"}),
    frozenset({"add", "broadcast", "read"}),
    frozenset({"increment", "decrement", "subtract", "read"}),
    ELEMENTS,
    frozenset({"generate"}),
    frozenset({"echo"}),
)
"""What is done to each kind of object."""


_VERBS: Final = USUAL | _MEANS.keys() | {"get", "put", "set", "remove"}
_NOUNS: Final = frozenset(
    {
        "balance",
        "counter",
        "element",
        "entry",
        "event",
        "item",
        "items",
        "job",
        "key",
        "lock",
        "message",
        "register",
        "task",
    }
    | {"value", "values"}
)


def plain_name(action: str) -> str:
    """An action in small letters, with hyphens between its words, and without the object: `hits.getAndAdd` is `get-and-add`."""
    words = re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "-", action).lower().replace("_", "-").strip("!?:/")
    name = re.split(r"[.:/]+", words)[-1]
    verb, _, noun = name.rpartition("-")
    return verb if verb in _VERBS and noun in _NOUNS else name


def usual_name(action: str) -> str:
    """What the models call an action, as far as that can be told: `compareAndSet`, `CAS` and `cas!` are `cas`."""
    return _MEANS.get(plain_name(action), plain_name(action))


def with_usual_names(history: History, known: Collection[str]) -> tuple[History, tuple[str, ...]]:
    """The history with other names of actions, and a note on each, where that makes all of them known."""
    shapes = Shapes(history)
    asked = sorted(shapes.actions)
    names: Mapping[str, str] = {action: action if action in known else usual_name(action) for action in asked}
    if not any({*names.values()} <= kind for kind in _KINDS):
        names = names_beside_others(shapes, {action: plain_name(action) for action in asked}) or names
    if {*names.values()} <= _CELLS and {*names.values()} & _OF_MAPS:
        names = {action: _BY_KEY.get(name, name) for action, name in names.items()}
    if names.keys() == {*names.values()} or not {*names.values()} <= {*known, *ELEMENTS}:
        return history, ()
    columns = history.columns
    actions = list(dict.fromkeys((*columns.actions, *names.values())))
    means = np.array([actions.index(names.get(action, action)) for action in columns.actions], dtype=np.int32)
    action = np.where(columns.is_client(), means[columns.action], columns.action)
    columns = msgspec.structs.replace(columns, actions=tuple(actions), action=action)
    notes = tuple(f"{action} is taken for {name}" for action, name in names.items() if action != name)
    found = History(columns, header=history.header, notes=history.notes, path=history.path, lines=history.lines)
    return found, notes


def with_found_start(history: History) -> tuple[History, tuple[str, ...]]:
    """The history with the initial value that its clients asked for, if they did and all got the same."""
    if _FIRST_READ not in history.columns.actions or not isinstance(history.header.initial, Missing):
        return history, ()
    found = Shapes(history).shown(_FIRST_READ)
    if len(found) != 1 or found[0] is None:
        return history, ()
    header = msgspec.structs.replace(history.header, initial=found[0])
    begun = History(history.columns, header=header, notes=history.notes, path=history.path, lines=history.lines)
    return begun, (f"registers begin with {to_json(found[0])}, which is what {_FIRST_READ} found",)
