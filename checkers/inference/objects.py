"""Action names whose meaning depends on the others: `put` is an enqueue next to `take`, and a write next to `get`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from .shapes import NOTHING, Shapes

Words = Mapping[str, frozenset[str]]


class _Object(NamedTuple):
    """A kind of object: the synonyms of its actions, and a test that distinguishes it from other kinds."""

    words: Words
    looks_like: Callable[[Shapes, Mapping[str, str]], bool]


def names_beside_others(shapes: Shapes, plain: Mapping[str, str]) -> Mapping[str, str] | None:
    """Return the standard name of each action, if all of them belong to one kind of object.

    Args:
        shapes: The types of the arguments and results.
        plain: The `plain_name` of each action.
    """
    for known in _OBJECTS:
        names = {action: _meaning(word, known.words) for action, word in plain.items()}
        found = {action: name for action, name in names.items() if name is not None}
        if len(found) == len(names) and known.looks_like(shapes, found):
            return found
    return None


def _meaning(word: str, words: Words) -> str | None:
    return next((name for name, others in words.items() if word == name or word in others), None)


def _has(*wanted: str) -> Callable[[Shapes, Mapping[str, str]], bool]:
    """Return a test that all the `wanted` actions occur."""
    return lambda _, names: {*wanted} <= {*names.values()}


def _shows_elements(shapes: Shapes, names: Mapping[str, str]) -> bool:
    """Return whether elements are added and reads return arrays."""
    reads = [action for action, name in names.items() if name == "read"]
    return "add" in names.values() and tuple in shapes.results(*reads)


def _changes_elements(shapes: Shapes, names: Mapping[str, str]) -> bool:
    """Return whether single elements are added, and removed or looked up, without keys."""
    done = {*names.values()}
    changes = [action for action, name in names.items() if name != "read"]
    reads = [action for action, name in names.items() if name == "read"]
    is_plain = tuple not in shapes.arguments(*changes) and shapes.results(*reads) <= NOTHING | {tuple}
    return "add" in done and bool(done & {"remove", "contains"}) and is_plain and not shapes.has_keys


def _has_keys(shapes: Shapes, names: Mapping[str, str]) -> bool:
    """Return whether values are put and reads name a key."""
    reads = [action for action, name in names.items() if name == "get"]
    return "put" in names.values() and (shapes.has_keys or str in shapes.arguments(*reads))


_OBJECTS: Final = (
    _Object(
        {
            "enqueue": frozenset(
                {"enq", "offer", "put", "push", "publish", "produce", "send", "submit", "add", "append"}
            ),
            "dequeue": frozenset({"deq", "take", "poll", "consume", "receive", "recv", "shift", "pull"}),
        },
        _has("enqueue", "dequeue"),
    ),
    _Object({"enqueue": frozenset({"lpush"}), "dequeue": frozenset({"rpop"})}, _has("enqueue", "dequeue")),
    _Object({"enqueue": frozenset({"rpush"}), "dequeue": frozenset({"lpop"})}, _has("enqueue", "dequeue")),
    _Object({"push": frozenset({"lpush"}), "pop": frozenset({"lpop"})}, _has("push", "pop")),
    _Object({"push": frozenset({"rpush"}), "pop": frozenset({"rpop"})}, _has("push", "pop")),
    _Object(
        {
            "acquire": frozenset(
                {"lock", "try-lock", "try-acquire", "take", "obtain", "grab", "claim", "hold", "enter"}
            ),
            "release": frozenset({"unlock", "free", "give-back", "leave", "exit", "drop"}),
        },
        _has("acquire", "release"),
    ),
    _Object(
        {
            "add": frozenset({"insert", "sadd", "put"}),
            "read": frozenset(
                {"get", "members", "smembers", "elements", "list", "all", "get-all", "values", "items", "contents"}
            ),
        },
        _shows_elements,
    ),
    _Object(
        {
            "add": frozenset({"insert", "sadd"}),
            "remove": frozenset({"delete", "discard", "srem", "del", "erase"}),
            "contains": frozenset({"has", "includes", "exists", "is-member", "sismember", "lookup"}),
            "read": frozenset({"get", "members", "smembers", "elements", "list", "all", "get-all", "values", "items"}),
        },
        _changes_elements,
    ),
    _Object(
        {
            "transfer": frozenset({"move", "pay", "send-money"}),
            "read": frozenset({"balances", "get-balances", "accounts", "read-all", "get-all", "snapshot"}),
        },
        _has("transfer", "read"),
    ),
    _Object(
        {
            "put": frozenset({"insert", "set", "store", "save", "write", "upsert", "update", "assign"}),
            "get": frozenset({"read", "lookup", "look-up", "find", "fetch", "select", "query", "load", "retrieve"}),
            "delete": frozenset({"del", "remove", "erase", "unset"}),
        },
        _has_keys,
    ),
)
"""The kinds of object, from most to least specific."""
