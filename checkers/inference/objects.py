"""Action names whose meaning depends on the others: `put` is an enqueue next to `take`, and a write next to `get`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from .shapes import NOTHING, Shapes

Synonyms = Mapping[str, frozenset[str]]


class _ObjectKind(NamedTuple):
    """A kind of object: the synonyms of its actions, and a test that distinguishes it from other kinds."""

    synonyms: Synonyms
    matches: Callable[[Shapes, Mapping[str, str]], bool]


def resolve_names_by_context(shapes: Shapes, plain: Mapping[str, str]) -> Mapping[str, str] | None:
    """Return the standard name of each action, if all of them belong to one kind of object.

    Args:
        shapes: The types of the arguments and results.
        plain: The `plain_name` of each action.
    """
    for kind in _OBJECT_KINDS:
        names = {action: _standard_name(plain_name, kind.synonyms) for action, plain_name in plain.items()}
        resolved = {action: name for action, name in names.items() if name is not None}
        if len(resolved) == len(names) and kind.matches(shapes, resolved):
            return resolved
    return None


def _standard_name(plain_name: str, synonyms: Synonyms) -> str | None:
    return next((name for name, others in synonyms.items() if plain_name == name or plain_name in others), None)


def _has(*wanted: str) -> Callable[[Shapes, Mapping[str, str]], bool]:
    """Return a test that all the `wanted` actions occur."""
    return lambda _, names: {*wanted} <= {*names.values()}


def _reads_arrays(shapes: Shapes, names: Mapping[str, str]) -> bool:
    """Return whether elements are added and reads return arrays."""
    reads = [action for action, name in names.items() if name == "read"]
    return "add" in names.values() and tuple in shapes.results(*reads)


def _changes_elements(shapes: Shapes, names: Mapping[str, str]) -> bool:
    """Return whether single elements are added, and removed or looked up, without keys."""
    actions = {*names.values()}
    changes = [action for action, name in names.items() if name != "read"]
    reads = [action for action, name in names.items() if name == "read"]
    is_plain = tuple not in shapes.arguments(*changes) and shapes.results(*reads) <= NOTHING | {tuple}
    return "add" in actions and bool(actions & {"remove", "contains"}) and is_plain and not shapes.has_keys


def _has_keys(shapes: Shapes, names: Mapping[str, str]) -> bool:
    """Return whether values are put and reads name a key."""
    reads = [action for action, name in names.items() if name == "get"]
    return "put" in names.values() and (shapes.has_keys or str in shapes.arguments(*reads))


_OBJECT_KINDS: Final = (
    _ObjectKind(
        {
            "enqueue": frozenset(
                {"enq", "offer", "put", "push", "publish", "produce", "send", "submit", "add", "append"}
            ),
            "dequeue": frozenset({"deq", "take", "poll", "consume", "receive", "recv", "shift", "pull"}),
        },
        _has("enqueue", "dequeue"),
    ),
    _ObjectKind({"enqueue": frozenset({"lpush"}), "dequeue": frozenset({"rpop"})}, _has("enqueue", "dequeue")),
    _ObjectKind({"enqueue": frozenset({"rpush"}), "dequeue": frozenset({"lpop"})}, _has("enqueue", "dequeue")),
    _ObjectKind({"push": frozenset({"lpush"}), "pop": frozenset({"lpop"})}, _has("push", "pop")),
    _ObjectKind({"push": frozenset({"rpush"}), "pop": frozenset({"rpop"})}, _has("push", "pop")),
    _ObjectKind(
        {
            "acquire": frozenset(
                {"lock", "try-lock", "try-acquire", "take", "obtain", "grab", "claim", "hold", "enter"}
            ),
            "release": frozenset({"unlock", "free", "give-back", "leave", "exit", "drop"}),
        },
        _has("acquire", "release"),
    ),
    _ObjectKind(
        {
            "add": frozenset({"insert", "sadd", "put"}),
            "read": frozenset(
                {"get", "members", "smembers", "elements", "list", "all", "get-all", "values", "items", "contents"}
            ),
        },
        _reads_arrays,
    ),
    _ObjectKind(
        {
            "add": frozenset({"insert", "sadd"}),
            "remove": frozenset({"delete", "discard", "srem", "del", "erase"}),
            "contains": frozenset({"has", "includes", "exists", "is-member", "sismember", "lookup"}),
            "read": frozenset({"get", "members", "smembers", "elements", "list", "all", "get-all", "values", "items"}),
        },
        _changes_elements,
    ),
    _ObjectKind(
        {
            "transfer": frozenset({"move", "pay", "send-money"}),
            "read": frozenset({"balances", "get-balances", "accounts", "read-all", "get-all", "snapshot"}),
        },
        _has("transfer", "read"),
    ),
    _ObjectKind(
        {
            "put": frozenset({"insert", "set", "store", "save", "write", "upsert", "update", "assign"}),
            "get": frozenset({"read", "lookup", "look-up", "find", "fetch", "select", "query", "load", "retrieve"}),
            "delete": frozenset({"del", "remove", "erase", "unset"}),
        },
        _has_keys,
    ),
)
"""The kinds of object, from most to least specific."""
