"""How clients write down requests and answers: where the key stands, what they ask to do with it, and what they were told."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Final, TypeAlias

from ...histories.event import MISSING, Missing
from ...histories.values import Map, Value

ASKS: Final = frozenset({"read", "get", "delete", "dequeue", "pop", "drain"})
"""Actions that need to be told nothing but the key."""

GIVES: Final = frozenset({"write", "put", "append", "add", "broadcast", "enqueue", "push"})
"""Actions that are given one value."""

SETS: Final = frozenset({"add", "broadcast"})
"""Those of them that may put an element into a set."""

SWAPS: Final = frozenset({"cas"})
"""Actions that are given the value to replace, and the one to put in its place."""

REQUESTS: Final = ASKS | GIVES | SWAPS

Request: TypeAlias = "tuple[Value, Value | Missing]"
"""A key and an argument; MISSING for who only asks."""

KEY: Final = ("key", "k")
VALUE: Final = ("value", "v", "val", "element", "message", "delta", "amount")
SHOWN: Final = (*VALUE, "values", "elements", "messages")
_OLD: Final = ("old", "from", "expected", "expect", "compare", "current")
_NEW: Final = ("new", "to", "desired", "update", "set", "swap", "value")

_ENVELOPE: Final = frozenset({"type", "msg_id", "in_reply_to", "request_id", "client_id", "header", "timestamp"})
"""What a message says about itself, and not about the object."""

_STATUS: Final = ("status", "code", "status_code", "statuscode")
NOT_FOUND: Final = 404
"""What HTTP answers where there is nothing."""

_NOTHING: Final = re.compile(r"not.?found|no such|does.?n.?t exist|does not exist|absent|^nil$", re.IGNORECASE)
"""How clients say that there is no value."""


def with_key(action: str, told: Value, keys: Collection[Value] = ()) -> Request | None:
    """The parts of an argument that names its key: `"cart"`, `["cart", 3]`, `{"key": "cart", "value": 3}`.

    Of `keys` it is known that they are keys: one may be the name of a field, as in `{"cart": 3}`.
    """
    match told:
        case Map():
            fields = inside(told)
            key, argument = field(fields, KEY), _asked(action, fields)
            if isinstance(key, Missing) and len(told) == 1 and action not in ASKS:
                ((name, value),) = told.items()
                return (name, without_key(action, value)) if name in keys else None
            if isinstance(key, Missing) or isinstance(argument, Missing):
                return None
            return key, argument if action not in ASKS else MISSING
        case (key, old, new) if action in SWAPS and _is_key(key):
            return key, (old, new)
        case (key, (_, _) | Map() as swap) if action in SWAPS and _is_key(key):
            return key, without_key(action, swap)
        case (key, value) if _is_key(key) and (action in GIVES or (action in ASKS and value is None)):
            return key, value if action in GIVES else MISSING
        case (key,) if action in ASKS and _is_key(key):
            return key, MISSING
        case key if action in ASKS and _is_key(key):
            return key, MISSING
    return None


def without_key(action: str, told: Value) -> Value:
    """An argument without a key, as the models have it: `{"old": 1, "new": 2}` is `[1, 2]`, `{"value": 3}` is 3."""
    if not isinstance(told, Map) or not isinstance(field(fields := inside(told), KEY), Missing):
        return told
    argument = _asked(action, fields)
    return told if isinstance(argument, Missing) else argument


def inside(told: Mapping[str, Value]) -> dict[str, Value]:
    """The fields of an object, in small letters, without its envelope."""
    fields = {name.lower(): value for name, value in told.items()}
    return {name: value for name, value in fields.items() if name not in _ENVELOPE}


def _asked(action: str, told: Mapping[str, Value]) -> Value | Missing:
    """What an object asks for, apart from its key; MISSING where it says something else."""
    fields = {name: value for name, value in told.items() if name not in KEY}
    value = field(fields, VALUE) if len(fields) == 1 else MISSING
    if action in SWAPS:
        old, new = field(fields, _OLD), field(fields, _NEW)
        if len(fields) == 2 and not isinstance(old, Missing) and not isinstance(new, Missing):
            return old, new
        return value if isinstance(value, tuple) and len(value) == 2 else MISSING
    if action in GIVES:
        return value
    return None if not fields or value is None else MISSING


def held(told: Value) -> Value | Missing:
    """The value in an answer such as `{"key": "cart", "value": 3}` or `{"kvs": [{"key": "cart", "value": 3}]}`.

    null where the answer says that there is none, MISSING where nobody can tell.
    """
    fields = inside(told) if isinstance(told, Map) else {"": told}
    if field(fields, _STATUS) == NOT_FOUND:
        return None
    values = [*_values(told)]
    if values:
        return values[0] if len(values) == 1 else MISSING
    says_nothing = (not each or (isinstance(each, str) and _NOTHING.search(each)) for each in fields.values())
    return None if all(says_nothing) else MISSING


def _values(told: Value) -> Iterator[Value]:
    """What stands in fields that are called a value, at any depth."""
    if isinstance(told, Map):
        for name, each in told.items():
            if name.lower() in SHOWN:
                yield each
            else:
                yield from _values(each)
    elif isinstance(told, tuple):
        for each in told:
            yield from _values(each)


def field(told: Mapping[str, Value], names: tuple[str, ...]) -> Value | Missing:
    """The value of the first of these names that the object has."""
    return next((told[name] for name in names if name in told), MISSING)


def _is_key(value: Value) -> bool:
    return type(value) in {str, int}
