"""Accounting for the fields that are left over when a value is taken from a request or response object."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from typing import Final, Literal, TypeAlias

import numpy as np

from ...histories.event import Kind
from ...histories.field_names import is_transaction_id
from ...histories.fields import SHARED_TRANSACTION, WHOLE_TRANSACTIONS, find_shared_transactions
from ...histories.values import Map, Value, same
from .decisions import OWN_MODEL, Decision
from .grammar import (
    KEY,
    NOT_FOUND,
    PRESENCE_FIELDS,
    SUCCESS_WORDS,
    VALUE,
    is_acknowledgement,
    is_success_status,
    means_absent,
)
from .view import Mask, OperationView

Field: TypeAlias = "tuple[str, Value]"
"""The path of a field, such as `kvs.version`, and its value."""

Message: TypeAlias = Literal["request", "response"]

NAMED_FIELDS_MAX: Final = 32
"""The number of fields that get an entry of their own. The others share the name `*`."""

_ENVELOPE_PATTERN: Final = (
    r"type|op|f|action|method|inreplyto|u?u?id|(msg|message|req|request|client|trace|span|correlation|cluster|member|"
    r"node|server|txn?|transaction|transfer|op)id|timestamp|time|date|(latency|duration|elapsed|took)([mun]?s)?|"
    r"host(name)?|node|server|replica|region|endpoint|url|src|dest|raftterm|contenttype|contentlength|useragent|"
    r"memo|comment|description"
)
"""The names of fields that describe a message and not the object, in lowercase without separators."""

_STATUS_FIELDS: Final = SUCCESS_WORDS | frozenset(
    {"status", "statuscode", "code", "err", "error", "message", "msg", "reason", "result", "text", "acknowledged"}
)

_ENVELOPE: Final = "it describes the message, not the object"
_ECHO: Final = "it repeats the request"
_STATUS: Final = "it agrees with the outcome and the result"
_EMPTY: Final = "it is empty"
_FAILED: Final = "its operation failed, and has no effect"
_OTHER_KEY: Final = "it is not the requested key"
_OTHER_STATUS: Final = "it may contradict the outcome or the result"
_UNKNOWN: Final = "the model does not check it"

_REMEDIES: Final = {
    _OTHER_KEY: "check how the client pairs responses with requests",
    _OTHER_STATUS: "record an operation that did not succeed as fail or info",
    _UNKNOWN: OWN_MODEL,
}
"""The reasons for which a field is unchecked, each with its remedy."""


def leaves(recorded: Value, is_used: Callable[[str, Value], bool], prefix: str = "") -> Iterator[Field]:
    """Yield the innermost fields of an object or an array of objects, except those for which `is_used` is true.

    `is_used` gets the lowercase name of a field and its value.
    """
    for each in recorded if isinstance(recorded, tuple) else (recorded,):
        for name, value in each.items() if isinstance(each, Map) else ():
            if is_used(name.lower(), value):
                continue
            parts = value if isinstance(value, tuple) else (value,)
            if value and all(isinstance(part, Map) for part in parts):
                yield from leaves(value, is_used, f"{prefix}{name}.")
            else:
                yield prefix + name, value


def other_fields(recorded: Value, *roles: tuple[str, ...]) -> Iterator[Field]:
    """Yield the fields of an object other than the one for each role, which has the first of the role's names."""
    if isinstance(recorded, Map):
        names = {name.lower() for name in recorded}
        used = {next((name for name in role if name in names), "") for role in roles}
        yield from leaves(recorded, lambda name, _: name in used)


def account_for_fields(
    view: OperationView,
    rows: Mask,
    message: Message,
    unused: Callable[[Value, Value], Iterable[Field]],
    *,
    may_be_result: bool = False,
) -> None:
    """Record each unused field of the recorded requests or responses in `rows` as ignored or unchecked.

    Args:
        view: The operations, with their keys, arguments and results already extracted.
        rows: The operations whose messages were unwrapped.
        message: Which message to account for.
        unused: Given a recorded message and what was extracted from it, yields the fields that were not used.
        may_be_result: Whether no result was found beside these fields, so that an unchecked one may hold it.
    """
    is_request = message == "request"
    messages = view.raw_argument if is_request else view.raw_result
    indices = np.flatnonzero(rows & view.has_type(messages, Map, tuple))
    columns = (view.values_at(codes, indices) for codes in (messages, view.key, view.argument, view.result))
    groups: dict[tuple[str, str], list[int]] = {}
    implicit_key: dict[str, Value] = {}
    has_failed = view.has_outcome(Kind.FAIL)
    for index, recorded, key, argument, result in zip(indices.tolist(), *columns, strict=True):
        for path, value in unused(recorded, argument if is_request else result):
            name = _plain_field_name(path)
            requested = implicit_key.setdefault(name, value) if key is None and name in KEY else key
            reason = (
                _classify_request(name, value) if is_request else _classify(name, value, requested, argument, result)
            )
            reason = _FAILED if has_failed[index] else reason
            is_named = (path, reason) in groups or len(groups) < NAMED_FIELDS_MAX
            groups.setdefault((path if is_named else "*", reason), []).append(index)
    for (path, reason), group in groups.items():
        decision = Decision("field", f"{message}.{path}", "ignored", reason)
        if reason in _REMEDIES:
            is_ambiguous = is_request or may_be_result or reason != _UNKNOWN
            decision = decision._replace(treatment="unchecked", remedy=_REMEDIES[reason], is_ambiguous=is_ambiguous)
        view.apply(decision, np.array(group))


def account_for_transaction_ids(view: OperationView) -> None:
    """Record a transaction ID that was set aside with the envelope of a message as unchecked, if operations share it."""
    for name in sorted(filter(is_transaction_id, view.ignored_fields)):
        message, _, path = name.partition(".")
        codes = view.raw_argument if message == "request" else view.raw_result
        shared = find_shared_transactions(
            (row, value)
            for row, recorded in enumerate(view.values_at(codes, np.arange(len(codes))))
            for each, value in leaves(recorded, lambda *_: False)
            if each == path
        )
        decision = Decision("field", name, "unchecked", SHARED_TRANSACTION, WHOLE_TRANSACTIONS, is_ambiguous=True)
        view.apply(decision, np.array(shared, dtype=np.int64))


@lru_cache(maxsize=1024)
def _plain_field_name(path: str) -> str:
    return re.sub(r"[-_ ]", "", path.rpartition(".")[2].lower())


@lru_cache(maxsize=1024)
def _is_envelope(name: str) -> bool:
    return re.fullmatch(_ENVELOPE_PATTERN, name) is not None


def _classify_request(name: str, value: Value) -> str:
    return _ENVELOPE if _is_envelope(name) else _EMPTY if value in (None, "", (), Map()) else _UNKNOWN


def _classify(name: str, value: Value, key: Value, argument: Value, result: Value) -> str:
    """Return why a field of a response can or cannot change the verdict."""
    if name == "type" and value == "error" and result is None and argument is not None:
        return _OTHER_STATUS
    if (reason := _classify_request(name, value)) != _UNKNOWN:
        return reason
    if name in KEY:
        return _ECHO if same(value, key) or str(value).strip("/") == str(key).strip("/") else _OTHER_KEY
    if name in VALUE and same(value, argument):
        return _ECHO
    if name in PRESENCE_FIELDS:
        return _STATUS if value is (result is not None) else _OTHER_STATUS
    if name == "count" and argument is None:
        sizes = {int(result is not None), len(result) if isinstance(result, tuple) else None}
        return _STATUS if type(value) is int and value in sizes else _UNKNOWN
    if name in _STATUS_FIELDS:
        return _STATUS if _agrees(name, value, is_absent=argument is None and result is None) else _OTHER_STATUS
    return _UNKNOWN


def _agrees(name: str, status: Value, *, is_absent: bool) -> bool:
    """Return whether a status field reports success, or else the absence of a value that is absent."""
    if name in {"err", "error"} and isinstance(status, bool):
        return not status
    is_success = is_acknowledgement(status) or is_success_status(status)
    is_no_error = same(status, 0) and name in {"status", "code", "err", "error"}
    return is_success or is_no_error or (is_absent and (status in (NOT_FOUND, False) or means_absent(status)))
