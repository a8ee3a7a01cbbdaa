"""The fields of events that no checker reads by default, and whether they could change a verdict.

A reader keeps such fields in `Event.extra` as recorded. Fields from inside a request go into `extra["request"]` of the
invocation, and fields from inside a response into `extra["response"]` of the completion.

A top-level field is ignored unless its name means a condition, a version, an expiry, a consistency level or a result.
A field of a request or response is unchecked unless its name means metadata. A field that is never set is ignored.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Final

import numpy as np
from msgspec.structs import replace

from .columnar.columns import CODES
from .coverage import CoverageEntry, Treatment
from .event import Kind
from .field_names import MESSAGES, field_role, is_metadata, is_zero, plain_name, signal_role
from .history import History
from .tally import Tally
from .values import Map, Value

__all__ = ["MESSAGES", "account_for_fields", "could_change_verdict", "extra_fields"]

_REASONS: Final[Mapping[str, tuple[Treatment, str]]] = {
    "condition": ("unchecked", "may be a condition of the request"),
    "version": ("unchecked", "may be a version that the responses must agree on"),
    "expiry": ("unchecked", "may make a value expire"),
    "consistency": ("unchecked", "may allow a stale result"),
    "result": ("unchecked", "may be the result of the operation"),
    "request": ("unchecked", "may change the meaning of the request"),
    "response": ("unchecked", "is part of the response"),
    "observation": ("unchecked", "is part of the response"),
    "flag": ("unchecked", "may change the meaning of the response"),
    "outcome": ("checked", "compared with the type of its event"),
    "unset": ("ignored", "never set to anything but its default"),
    "other": ("ignored", "not used by any check"),
}
_MAY_EXCUSE: Final = frozenset({"expiry", "consistency", "result", "request", "flag"})
"""The kinds of fields that could explain an apparent violation. The others can only add constraints."""
_REFUSALS: Final = frozenset({"aborted", "rejected", "conflict", "committed"})
_STRONG_LEVELS: Final = frozenset({"linearizable", "strong", "strict", "strictserializable", "linearized"})
_STRONG_FLAGS: Final = ("consistent", "consistentread", "linearizable", "quorum", "quorumread")
"""The names of consistency flags for which false is the weak setting."""


def extra_fields(extra: Map) -> Iterator[tuple[str, Value]]:
    """Yield the fields in an event's `extra` under their names in the coverage, such as `request.Version`."""
    for name, value in extra.items():
        if name in MESSAGES and isinstance(value, Map):
            yield from ((f"{name}.{inner}", each) for inner, each in value.items())
        else:
            yield name, value


def could_change_verdict(name: str, value: Value) -> bool:
    """Return whether a checker needs this occurrence of an extra field, or must report that it was not checked."""
    return _REASONS[_effect(name, value)][0] == "unchecked" or plain_name(name) == "final"


def account_for_fields(history: History) -> list[CoverageEntry]:
    """Return an entry for each extra field of the client events, and for each error that bears on an event's type."""
    columns = history.columns
    if not columns.extras and not columns.errors:
        return []
    from .outcomes.actions import classify_action  # noqa: PLC0415  # most small files need neither
    from .outcomes.events import account_for_outcomes  # noqa: PLC0415

    tally, false_flags = Tally(), defaultdict[str, list[int]](list)
    rows = np.flatnonzero(columns.is_client() & np.isin(columns.index, [*columns.extras]))
    is_read = [classify_action(action) == "read" for action in columns.actions]
    events = zip(*(each[rows].tolist() for each in (columns.index, columns.kind, columns.action)), strict=True)
    lines, invoke = history.lines, CODES[Kind.INVOKE]
    for index, kind, action in events:
        line = lines[index] if index < len(lines) else None
        for name, value in extra_fields(columns.extras[index]):
            effect = _effect(name, value)
            is_requested = kind == invoke and effect == "version"
            if is_requested:  # a read may ask for an old version, and an update for the current one
                effect = "consistency" if is_read[action] else "condition"
            tally.add(_entry(name, effect), line, event=index if effect in _MAY_EXCUSE else None)
            if value is False and _effect(name, value=True) in {"flag", "result"}:
                false_flags[name].append(index)
    entries = [  # of an unknown flag that is sometimes true, either value may be the unusual one
        replace(entry, ambiguous_events=(*entry.ambiguous_events, *false_flags[entry.name]))
        if entry.treatment == "unchecked"
        else entry
        for entry in tally.entries()
    ]
    return [*entries, *account_for_outcomes(columns, history.pairing, lines)]


@lru_cache(maxsize=4096)
def _entry(name: str, effect: str) -> CoverageEntry:
    treatment, reason = _REASONS[effect]
    return CoverageEntry(kind="field", name=name, treatment=treatment, reason=reason)


@lru_cache(maxsize=4096)
def _effect_of_name(name: str) -> str:
    message, _, inner = name.partition(".")
    if message in MESSAGES and inner:
        role = field_role(inner)
        if message == "response" and (role in {"result", "condition"} or signal_role(inner) in {"found", "missing"}):
            return "result" if plain_name(inner) in _REFUSALS else "observation"
        if role == "result":  # a request for the previous value
            return "condition"
        return role or ("other" if is_metadata(inner) else message)
    return "outcome" if signal_role(name) else field_role(name) or "other"


def _effect(name: str, value: Value) -> str:
    """Return the key of `_REASONS` that describes one occurrence of a field."""
    effect = _effect_of_name(name)
    if effect == "other" and type(value) is Map and not name.startswith(MESSAGES):  # such as options or headers
        inner = (_effect(*each) for each in value.items())
        return next((each for each in inner if each in {"condition", "expiry", "consistency"}), effect)
    if effect in {"other", "outcome"}:
        return effect
    if _is_default(name, value, effect):
        return "unset"
    if effect == "version" and isinstance(value, str) and re.match(r"v?\d+\.\d+\.\d", value):
        return "other"  # the version of a program
    return "flag" if effect == "response" and value is True else effect


def _is_default(name: str, value: Value, effect: str) -> bool:
    """Return whether the value of a field asks for nothing and reports nothing."""
    if effect == "consistency" and isinstance(value, bool) and plain_name(name).endswith(_STRONG_FLAGS):
        return value
    if effect == "consistency" and isinstance(value, str) and plain_name(value) in _STRONG_LEVELS:
        return True
    if effect in {"condition", "result"} and not name.startswith(("request.", "response.")):
        return value is None or value == "" or (effect == "condition" and value is False)
    return is_zero(value)
