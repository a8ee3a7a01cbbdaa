"""The fields of events that no checker reads by default, and whether they could change a verdict.

A reader keeps such fields in `Event.extra` as recorded. Fields from inside a request go into `extra["request"]` of the
invocation, and fields from inside a response into `extra["response"]` of the completion.

Fields that may explain a violation but cannot hide one are ignored, and keep their ambiguous events.

See docs/reference/check-files.md.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Any, Final

import numpy as np
from msgspec import UNSET
from msgspec.structs import replace

from .columnar.columns import ABSENT, CODES, is_among
from .coverage import IGNORED_SO_FAR, CoverageEntry, Treatment
from .event import Kind
from .field_names import (
    MESSAGES,
    UNLOGGED_VALUE,
    field_role,
    is_metadata,
    is_scope,
    is_transaction_id,
    is_zero,
    plain_name,
    signal_role,
)
from .history import History
from .tally import Tally
from .values import Map, Value, identity
lazy from .outcomes.actions import classify_action
lazy from .outcomes.events import account_for_outcomes

__all__ = [
    "IGNORED_SO_FAR",
    "MESSAGES",
    "SHARED_TRANSACTION",
    "WHOLE_TRANSACTIONS",
    "account_for_fields",
    "could_change_verdict",
    "extra_fields",
    "find_shared_transactions",
]

SHARED_TRANSACTION: Final = "groups several operations into a transaction, but each was checked by itself"
WHOLE_TRANSACTIONS: Final = (
    'record each transaction as one operation txn, with a value such as [["r","x",1],["w","x",2]]'
)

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
    "unlogged": ("unchecked", "the file does not have the value that was written or read"),
    "scope": ("unchecked", "may be part of the key, since one key occurs with several of its values"),
    "single scope": ("ignored", "has one value for each key"),
    "transaction": ("unchecked", SHARED_TRANSACTION),
    "own transaction": ("ignored", "no two operations belong to the same transaction"),
    "outcome": ("checked", "compared with the type of its event"),
    "unset": ("ignored", "never set to anything but its default"),
    "failed": ("ignored", "set only on failed operations, which have no effect"),
    "constant level": ("ignored", "every operation names the same consistency level"),
    "other": ("ignored", "not used by any check"),
}
_MAY_EXCUSE: Final = frozenset({"expiry", "consistency", "result", "request", "flag", "unlogged", "scope"})
"""The kinds of fields that could explain an apparent violation. The others can only add constraints."""
_MAP_ACTIONS: Final = "if --actions NAME=get|put|delete can describe every action, that has versions checked"
_REMEDIES: Final = {
    "condition": _MAP_ACTIONS,
    "version": _MAP_ACTIONS,
    "response": "if it is the result of its action, pass --columns result={name}",
    "result": "if it is, pass --columns result={name}",
    "transaction": WHOLE_TRANSACTIONS,
    "unlogged": "if a column holds it, pass --columns value=NAME",
    "scope": "if it is, pass --columns key={name}+key",
    "keyless scope": "if it is, pass --columns key={name}",
}
_CODES: Final = {"other": "unused", "failed": IGNORED_SO_FAR, "constant level": IGNORED_SO_FAR}
_REFUSALS: Final = frozenset({"aborted", "rejected", "conflict", "committed"})
_COMPLETION: Final = ABSENT - 1
"""Stands for the key of a completion, which may omit it."""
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


def account_for_fields(history: History, *, checks_failures: bool = False) -> list[CoverageEntry]:
    """Return an entry for each extra field of the client events, and for each error that bears on an event's type.

    `checks_failures` says whether the checker draws conclusions from failed operations.
    """
    columns = history.columns
    if not columns.extras and not columns.errors:
        return []
    entries = _account_for_extras(history, checks_failures=checks_failures) if columns.extras else []
    return [*entries, *account_for_outcomes(columns, history.pairing, history.lines)]


def _account_for_extras(history: History, *, checks_failures: bool) -> list[CoverageEntry]:
    columns = history.columns
    tally, ambiguous = Tally(), defaultdict[str, list[int]](list)
    failed = set[int]() if checks_failures else _events_of_failures(history)
    levels = defaultdict[str, dict[int, Value]](dict)
    rows = np.flatnonzero(columns.is_client() & is_among(columns.index, columns.extras))
    classes = [classify_action(action) for action in columns.actions]
    fields = (columns.index, columns.kind, columns.action, columns.key)
    events = zip(*(each[rows].tolist() for each in fields), strict=True)
    scopes = defaultdict[str, list[tuple[int, int, Value]]](list)
    transactions = defaultdict[str, dict[int, Value]](dict)
    lines, invoke = history.lines, CODES[Kind.INVOKE]
    for index, kind, action, key in events:
        line = lines[index] if index < len(lines) else None
        for name, value in extra_fields(columns.extras[index]):
            effect = _effect(name, value)
            if effect == "other" and type(value) is Map:
                for inner, each in value.items():
                    if _effect(f"{name}.{inner}", each) == "transaction":
                        transactions[f"{name}.{inner}"][index] = each
            if effect == "scope":
                scopes[name].append((index, key if kind == invoke else _COMPLETION, value))
                continue
            if effect == "transaction":
                transactions[name][index] = value
                continue
            if effect == "outcome" and classes[action] == "delete" and signal_role(name) == "count":
                effect = "observation"
            is_requested = kind == invoke and effect == "version"
            if is_requested:  # a read may ask for an old version, and an update for the current one
                effect = "consistency" if classes[action] == "read" else "condition"
            # Of an unknown flag that is sometimes true, either value may be the unusual one.
            if effect in _MAY_EXCUSE or (value is False and _effect(name, value=True) in {"flag", "result"}):
                ambiguous[name].append(index)
            if effect == "consistency":
                levels[name][index] = value
            is_without_effect = index in failed and _REASONS[effect][0] == "unchecked"
            tally.add(_entry(name, "failed" if is_without_effect else effect), line)
    entries = []
    for entry in tally.entries():
        is_constant = _is_constant_level(levels[entry.name], history)
        shown = (
            replace(_entry(entry.name, "constant level"), count=entry.count, line=entry.line) if is_constant else entry
        )
        may_excuse = shown.treatment == "unchecked" or shown.code == IGNORED_SO_FAR
        entries.append(replace(shown, ambiguous_events=tuple(ambiguous[entry.name]) if may_excuse else ()))
    entries += [_scope_entry(name, occurrences, history) for name, occurrences in scopes.items()]
    entries += [_transaction_entry(name, ids, history) for name, ids in transactions.items()]
    return entries


def _events_of_failures(history: History) -> set[int]:
    """Return the indices of the invocations and completions of the operations that definitely failed."""
    columns, pairing = history.columns, history.pairing
    has_failed = (pairing.completion != ABSENT) & (columns.kind[pairing.completion] == CODES[Kind.FAIL])
    return {*columns.index[np.append(pairing.invocation[has_failed], pairing.completion[has_failed])].tolist()}


def _is_constant_level(by_event: Mapping[int, Value], history: History) -> bool:
    """Return whether a field has one name, such as QUORUM, in every invocation."""
    level, *others = {*by_event.values()} or {None}
    if others or not isinstance(level, str) or not level[:1].isalpha():
        return False
    return by_event.keys() >= {*history.columns.index[history.pairing.invocation].tolist()}


def find_shared_transactions(ids: Iterable[tuple[int, Value]]) -> list[int]:
    """Return the operations that share a transaction, given pairs of an operation and its transaction ID."""
    members = defaultdict[Value, set[int]](set)
    for operation, transaction in ids:
        if transaction not in (None, ""):
            members[transaction].add(operation)
    if not any(members):  # 0 is an ID only beside others; by itself it is the default of an unset field
        return []
    return sorted({operation for group in members.values() if len(group) > 1 for operation in group})


def _transaction_entry(name: str, ids: Mapping[int, Value], history: History) -> CoverageEntry:
    """Return the entry for a field such as `txn_id`, given its value by event."""
    index, pairing = history.columns.index, history.pairing
    has_end = pairing.completion != ABSENT
    ends, begins = (index[rows[has_end]].tolist() for rows in (pairing.completion, pairing.invocation))
    invocation_of = dict(zip(ends, begins, strict=True))
    shared = find_shared_transactions((invocation_of.get(event, event), each) for event, each in ids.items())
    first = min(shared or ids)
    line = history.lines[first] if first < len(history.lines) else None
    entry = _entry(name, "transaction" if shared else "own transaction")
    return replace(entry, count=len(shared or ids), line=line, ambiguous_events=tuple(shared))


def _scope_entry(name: str, occurrences: Sequence[tuple[int, int, Value]], history: History) -> CoverageEntry:
    """Return the entry for a field such as `bucket`, given the event, key code and value of each occurrence."""
    values = defaultdict[int, set[Any]](set)
    for _, key, value in occurrences:
        if key != _COMPLETION and value not in (None, ""):
            values[key].add(identity(value))
    shared = {key for key, each in values.items() if len(each) > 1}
    events = [index for index, key, _ in occurrences if key in shared]
    first = (events or occurrences[0])[0]
    entry = _entry(name, "scope" if shared else "single scope")
    remedy = _REMEDIES["keyless scope"].format(name=name) if shared == {ABSENT} else entry.remedy
    line = history.lines[first] if first < len(history.lines) else None
    return replace(entry, count=len(events or occurrences), line=line, remedy=remedy, ambiguous_events=tuple(events))


@lru_cache(maxsize=4096)
def _entry(name: str, effect: str) -> CoverageEntry:
    treatment, reason = _REASONS[effect]
    is_about_versions = re.search(r"(?i)ver|rev(?!ious)|etag|match|generation|cas", name) is not None
    remedy = "" if effect in {"condition", "version"} and not is_about_versions else _REMEDIES.get(effect, "")
    if effect == "result" and plain_name(name.rpartition(".")[2]) in _REFUSALS:
        remedy = ""
    remedy, code = remedy.format(name=name), _CODES.get(effect, UNSET)
    return CoverageEntry(kind="field", name=name, treatment=treatment, reason=reason, remedy=remedy, code=code)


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
    if name == UNLOGGED_VALUE:
        return "unlogged"
    return "outcome" if signal_role(name) else field_role(name) or ("scope" if is_scope(name) else "other")


def _effect(name: str, value: Value) -> str:
    """Return the key of `_REASONS` that describes one occurrence of a field."""
    if is_transaction_id(name) and type(value) in {int, float, str}:
        return "transaction"
    effect = _effect_of_name(name)
    if effect == "other" and type(value) is Map and not name.startswith(MESSAGES):  # such as options or headers
        inner = (_effect(*each) for each in value.items())
        return next((each for each in inner if each in {"condition", "expiry", "consistency"}), effect)
    if effect in {"other", "outcome", "scope"}:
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
