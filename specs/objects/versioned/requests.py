"""The requests of `versioned-kv`, parsed from the calls of a history. `versioned_kv.py` describes their JSON form."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, TypeAlias

import msgspec

from ....histories.errors import MalformedHistory
from ....histories.values import Map, Value, to_json
from ...model import Call

SortKey: TypeAlias = tuple[Any, ...]
"""A key in a form that sorts: null first, then integers, strings and all other values."""

FIRST_KEY: Final[SortKey] = (0,)
AFTER_LAST_KEY: Final[SortKey] = (9,)

ENTRY_FIELDS: Final = frozenset({"value", "mod_revision", "create_revision", "version"})
"""The properties of a key that a read returns and a condition compares."""

ARGUMENT_FIELDS: Final[Mapping[str, frozenset[str]]] = {
    "get": frozenset({"revision", "keys_only"}),
    "range": frozenset({"end", "prefix", "limit", "revision", "keys_only"}),
    "put": frozenset({"value", "lease", "if"}),
    "delete": frozenset({"end", "prefix", "if"}),
    "txn": frozenset({"if", "then", "else"}),
    "grant": frozenset({"lease"}),
    "revoke": frozenset({"lease"}),
    "compact": frozenset({"revision"}),
    "watch": frozenset({"end", "prefix", "revision", "stream"}),
}
"""The fields of each action's argument."""

STEP_ACTIONS: Final = ("get", "range", "put", "delete")
_SHORTHANDS: Final = {"put": "value", "grant": "lease", "revoke": "lease", "compact": "revision"}
"""The field that an argument stands for if it is not an object."""


def sort_key(key: Value) -> SortKey:
    """Return the form of a key that sorts."""
    if type(key) is str:
        return 2, key
    if type(key) is int:
        return 1, key
    return FIRST_KEY if key is None else (3, to_json(key))


class Span(msgspec.Struct, frozen=True, gc=False):
    """The keys from `low` up to but excluding `high`. `is_single` means that the request names only the key `low`."""

    low: SortKey
    high: SortKey
    is_single: bool = False

    def __contains__(self, key: SortKey) -> bool:
        return self.low <= key < self.high


class Condition(msgspec.Struct, frozen=True, gc=False):
    """A test that `key` has the `expected` properties. An absent key has a null value, and 0 for the others."""

    key: Value
    expected: Mapping[str, Value]


class Step(msgspec.Struct, frozen=True, gc=False):
    """A read or write. A `limit` of 0 means no limit, and a `revision` of 0 means the current one."""

    action: str
    key: Value
    span: Span
    value: Value = None
    lease: Value = None
    limit: int = 0
    revision: int = 0


class Request(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """A parsed call. A `get`, `range`, `put` or `delete` is a transaction of one step.

    Attributes:
        action: The call's action.
        conditions: The tests that select the branch.
        then: The steps to execute if all conditions hold.
        otherwise: The steps to execute if one does not.
        lease: The lease to grant or revoke.
        revision: The revision to compact, or the first one to watch.
        span: The keys to watch.
        stream: The name of the stream that a watch continues, or None.
        unknown_fields: The fields of the argument that the model does not have.
    """

    action: str
    conditions: tuple[Condition, ...] = ()
    then: tuple[Step, ...] = ()
    otherwise: tuple[Step, ...] = ()
    lease: Value = None
    revision: int = 0
    span: Span = Span(FIRST_KEY, FIRST_KEY)
    stream: Value = None
    unknown_fields: tuple[str, ...] = ()


def parse_request(call: Call) -> Request:
    """Return the request of a call, or raise `MalformedHistory`."""
    action, argument = call.action, call.argument
    if isinstance(argument, Map):
        fields = dict(argument)
    elif action in _SHORTHANDS:
        fields = {_SHORTHANDS[action]: argument}
    elif argument is None:
        fields = {}
    else:
        raise _invalid(f"the argument of {action} must be an object", argument)
    unknown = sorted(fields.keys() - ARGUMENT_FIELDS[action])
    if action in STEP_ACTIONS or action == "txn":
        conditions = tuple(_condition(each, call.key, unknown) for each in _objects(fields, "if"))
        if action == "txn":
            then, otherwise = (_branch(fields, name, unknown) for name in ("then", "else"))
        else:
            then, otherwise = (_step(action, call.key, fields),), ()
        return Request(
            action=action, conditions=conditions, then=then, otherwise=otherwise, unknown_fields=tuple(unknown)
        )
    return Request(
        action=action,
        lease=fields.get("lease"),
        revision=_count(fields, "revision"),
        span=_span(call.key, fields),
        stream=fields.get("stream"),
        unknown_fields=tuple(unknown),
    )


def _branch(fields: Mapping[str, Value], name: str, unknown: list[str]) -> tuple[Step, ...]:
    steps = []
    for step in _objects(fields, name):
        action = str(step.get("f"))
        if action not in STEP_ACTIONS or "if" in step or step.get("revision"):
            raise _invalid(f'a step needs an "f" of {", ".join(STEP_ACTIONS)}, and no "if" or "revision"', step)
        unknown += sorted(step.keys() - ARGUMENT_FIELDS[action] - {"f", "key"})
        steps.append(_step(action, step.get("key"), step))
    return tuple(steps)


def _step(action: str, key: Value, fields: Mapping[str, Value]) -> Step:
    if action == "put":
        if "value" not in fields:
            raise _invalid('a put needs a "value"', Map(fields))
        return Step(action, key, _span(key, {}), fields["value"], fields.get("lease"))
    span = _span(key, {} if action == "get" else fields, is_open=action == "range")
    revision = 0 if action == "delete" else _count(fields, "revision")
    return Step(action, key, span, limit=_count(fields, "limit"), revision=revision)


def _span(key: Value, fields: Mapping[str, Value], *, is_open: bool = False) -> Span:
    low = sort_key(key)
    if fields.get("prefix"):
        if key is None or key == "":
            return Span(FIRST_KEY, AFTER_LAST_KEY)
        if not isinstance(key, str):
            raise _invalid("a prefix must be a string", key)
        stem = key.rstrip("\U0010ffff")
        return Span(low, sort_key(stem[:-1] + chr(ord(stem[-1]) + 1)) if stem else (3,))
    if "end" in fields or is_open:
        return Span(low, AFTER_LAST_KEY if fields.get("end") is None else sort_key(fields["end"]))
    return Span(low, (*low, 0), is_single=True)


def _condition(fields: Mapping[str, Value], key: Value, unknown: list[str]) -> Condition:
    unknown += [f"if.{name}" for name in sorted(fields.keys() - ENTRY_FIELDS - {"key"})]
    for name in fields:
        if name in ENTRY_FIELDS and name != "value" and type(fields[name]) is not int:
            raise _invalid(f"{name} must be an integer", fields[name])
    return Condition(fields.get("key", key), {name: fields[name] for name in fields if name in ENTRY_FIELDS})


def _objects(fields: Mapping[str, Value], name: str) -> list[Map]:
    value = fields.get(name)
    items = () if value is None else value if isinstance(value, tuple) else (value,)
    objects = [each for each in items if isinstance(each, Map)]
    if len(objects) < len(items):
        raise _invalid(f'"{name}" must be a list of objects', value)
    return objects


def _count(fields: Mapping[str, Value], name: str) -> int:
    value = fields.get(name)
    if value is None:
        return 0
    if type(value) is not int or value < 0:
        raise _invalid(f"{name} must be a non-negative integer", value)
    return value


def _invalid(rule: str, value: Value) -> MalformedHistory:
    return MalformedHistory(
        f"{rule}, got {to_json(value)}",
        field="value",
        hint="docs/reference/check-versioned.md lists the requests of versioned-kv",
    )
