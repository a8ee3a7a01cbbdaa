"""The forms in which clients record requests and results, and the parsing of keys and values from them.

The *envelope* of a request or result is the set of fields that describe the message, such as `msg_id`. The other fields
are its *payload*.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Final, TypeAlias

from ...histories.event import MISSING, Missing
from ...histories.values import Map, Value

READ_ACTIONS: Final = frozenset(
    {"read", "get", "dequeue", "pop", "peek", "drain", "pop_front", "pop_back", "peek_front", "peek_back"}
)
"""The actions that return stored values."""

KEY_ONLY_ACTIONS: Final = READ_ACTIONS | {"delete", "exists"}
"""The actions that take only a key."""

VALUE_ACTIONS: Final = frozenset(
    {"write", "put", "set", "append", "add", "broadcast", "enqueue", "push", "push_front", "push_back"}
) | {"put_if_absent"}
"""The actions that take one value."""

SET_ACTIONS: Final = frozenset({"add", "broadcast"})
"""The actions that may add an element to a set."""

CAS_ACTIONS: Final = frozenset({"cas"})
"""The actions that take an old and a new value."""

REQUEST_ACTIONS: Final = KEY_ONLY_ACTIONS | VALUE_ACTIONS | CAS_ACTIONS

Request: TypeAlias = "tuple[Value, Value | Missing]"
"""A key and an argument. The argument is MISSING for actions that take only a key."""

KEY: Final = ("key", "k")
VALUE: Final = ("value", "v", "val", "element", "message", "delta", "amount")
RESULT_FIELDS: Final = (*VALUE, "values", "elements", "messages")
_OLD: Final = ("old", "from", "expected", "expect", "compare", "current")
_NEW: Final = ("new", "to", "desired", "update", "set", "swap", "value")

_ENVELOPE: Final = frozenset({"type", "msg_id", "in_reply_to", "request_id", "client_id", "header", "timestamp"})
"""The fields that describe a message and not the object."""

_STATUS: Final = ("status", "code", "status_code", "statuscode")
NOT_FOUND: Final = 404
"""The HTTP status for an absent value."""

_ABSENT_PATTERN: Final = r"(?i)not.?found|no.?such|no.?key|does.?n.?t.exist|does.not.exist|absent|^nil$"
"""The messages by which clients report an absent value."""

PRESENCE_FIELDS: Final = ("found", "exists", "present", "hit")
"""The fields of a response that say whether there is a value."""

SUCCESS_WORDS: Final = frozenset({"ok", "success", "succeeded", "swapped", "done", "stored"})
"""Values and field names by which clients report success."""

_ACKNOWLEDGEMENTS: Final = SUCCESS_WORDS | frozenset(
    "+ok ack acked acknowledged accepted added appended applied committed created deleted enqueued inserted queued "  # noqa: SIM905
    "removed saved sent successful true updated written".split()
)


def split_key(action: str, recorded: Value, keys: Collection[Value] = ()) -> Request | None:
    """Split an argument that includes its key, such as `"cart"`, `["cart", 3]` or `{"key": "cart", "value": 3}`.

    One of the known `keys` may also appear as a field name, as in `{"cart": 3}`.
    """
    match recorded:
        case Map():
            fields = payload(recorded)
            key, argument = field(fields, KEY), _extract_argument(action, fields)
            if isinstance(key, Missing) and len(recorded) == 1 and action not in KEY_ONLY_ACTIONS:
                ((field_name, value),) = recorded.items()
                value = unwrap_argument(action, value) if action in CAS_ACTIONS else value
                return (field_name, value) if field_name in keys else None
            if isinstance(argument, Missing) and not isinstance(key, Missing):
                return _split_with_value(action, key, fields)
            if isinstance(key, Missing):
                return None
            return key, argument if action not in KEY_ONLY_ACTIONS else MISSING
        case (key, old, new) if action in CAS_ACTIONS and _is_key(key):
            return key, (old, new)
        case (key, (_, _) | Map() as swap) if action in CAS_ACTIONS and _is_key(key):
            return key, unwrap_argument(action, swap)
        case (key, value) if _is_key(key) and (
            action in VALUE_ACTIONS or (action in KEY_ONLY_ACTIONS and value is None)
        ):
            return key, value if action in VALUE_ACTIONS else MISSING
        case (key, value) if action == "delete" and _is_key(key) and value not in keys:  # not two keys
            return key, value
        case (key,) if action in KEY_ONLY_ACTIONS and _is_key(key):
            return key, MISSING
        case key if action in KEY_ONLY_ACTIONS and _is_key(key):
            return key, MISSING
    return None


def _split_with_value(action: str, key: Value, fields: Mapping[str, Value]) -> Request | None:
    """Split a write that has further fields, or a delete that has a value. Further fields of a delete may name keys."""
    value = field(fields, VALUE)
    is_allowed = action in VALUE_ACTIONS or (action == "delete" and len(fields) == 2)
    return (key, value) if is_allowed and not isinstance(value, Missing) else None


def unwrap_argument(action: str, recorded: Value) -> Value:
    """Normalize an argument without a key: `{"old": 1, "new": 2}` becomes `[1, 2]`, and `{"value": 3}` becomes 3."""
    if not isinstance(recorded, Map) or not isinstance(field(fields := payload(recorded), KEY), Missing):
        return recorded
    argument = _extract_argument(action, fields)
    return recorded if isinstance(argument, Missing) else argument


def payload(recorded: Mapping[str, Value]) -> dict[str, Value]:
    """Return the fields of an object with lowercase names, excluding the envelope."""
    fields = {name.lower(): value for name, value in recorded.items()}
    return {name: value for name, value in fields.items() if name not in _ENVELOPE}


def _extract_argument(action: str, recorded: Mapping[str, Value]) -> Value | Missing:
    """Return the argument in a request object, or MISSING if the object has other fields besides the key."""
    fields = {name: value for name, value in recorded.items() if name not in KEY}
    value = field(fields, VALUE) if len(fields) == 1 else MISSING
    if action in CAS_ACTIONS:
        old, new = field(fields, _OLD), field(fields, _NEW)
        if len(fields) == 2 and not isinstance(old, Missing) and not isinstance(new, Missing):
            return old, new
        return value if isinstance(value, tuple) and len(value) == 2 else MISSING
    if action in VALUE_ACTIONS:
        return value
    return None if not fields or value is None else MISSING


def extract_value(recorded: Value) -> Value | Missing:
    """Extract the value from a result such as `{"key": "cart", "value": 3}` or `{"kvs": [{"key": "cart", "value": 3}]}`.

    Return None if the result reports an absent value, and MISSING if it is ambiguous.
    """
    fields = payload(recorded) if isinstance(recorded, Map) else {"": recorded}
    if field(fields, _STATUS) == NOT_FOUND:
        return None
    values = [*_values(recorded)]
    others = [each for name, each in fields.items() if name not in RESULT_FIELDS and name not in KEY]
    if not any(values) and (field(fields, PRESENCE_FIELDS) is False or any(map(means_absent, others))):
        return None
    if values:
        return values[0] if len(values) == 1 else MISSING
    return MISSING if any(fields.values()) else None


def means_absent(value: Value) -> bool:
    """Return whether the value is a message such as `key not found`."""
    return isinstance(value, str) and re.search(_ABSENT_PATTERN, value) is not None


def is_acknowledgement(value: Value) -> bool:
    """Return whether the value only reports success."""
    if isinstance(value, Map):
        kind = value.get("type")
        return isinstance(kind, str) and kind.endswith("_ok") and not payload(value).keys() - {*KEY}
    return value is True or (
        isinstance(value, str) and (value.lower() in _ACKNOWLEDGEMENTS or value.lower().endswith(("_ok", " ok")))
    )


def is_success_status(value: Value) -> bool:
    """Return whether the value is an HTTP status that reports success."""
    return (type(value) is int or type(value) is str) and value in {200, 201, 202, 204, "200", "201", "202", "204"}


def is_empty(value: Value) -> bool:
    """Return whether the value is null, `[]`, `{}`, `""` or 0."""
    return not value and value is not False


def _values(recorded: Value) -> Iterator[Value]:
    """Yield the contents of all value fields, at any depth."""
    if isinstance(recorded, Map):
        for name, each in recorded.items():
            if name.lower() in RESULT_FIELDS:
                yield each
            else:
                yield from _values(each)
    elif isinstance(recorded, tuple):
        for each in recorded:
            yield from _values(each)


def field(recorded: Mapping[str, Value], names: tuple[str, ...]) -> Value | Missing:
    """Return the value of the first of `names` that the object has, or MISSING."""
    return next((recorded[name] for name in names if name in recorded), MISSING)


def _is_key(value: Value) -> bool:
    return type(value) in {str, int}
