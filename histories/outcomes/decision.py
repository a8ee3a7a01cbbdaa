"""The outcome of an operation, decided from all of its status, error and flag fields.

See docs/reference/check-files.md.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from msgspec.structs import replace

from ...platforms import shell
from ..coverage import CoverageEntry, Treatment
from ..event import Kind
from ..field_names import SignalRole, plain_name
from ..values import Map, Value
from .actions import OBSERVERS, ActionClass
from .words import (
    CHOICES,
    GRPC_STATUSES,
    Meaning,
    code_in,
    hints_at_absence,
    key_of,
    meaning_of,
    means_no_error,
    name_of,
    word_of,
)

_FLAGS: Final[Mapping[str, tuple[Meaning | None, Meaning | None]]] = {
    "success": ("error", "ok"),
    "found": ("absent", None),
    "missing": (None, "absent"),
    "unknown": (None, "info"),
    "ambiguous": (None, "ok"),
}
"""For each kind of flag, the meanings of false and of true."""
_TRUTH: Final = {"true": True, "yes": True, "t": True, "y": True, "1": True}
_TRUTH.update(dict.fromkeys(("false", "no", "f", "n", "0"), False))
_REASONS: Final[Mapping[Meaning, str]] = {
    "ok": "treated as ok",
    "absent": "treated as absent: a read returns null, and an update has no effect",
    "conflict": "treated as a failed precondition, without effect",
    "fail": "treated as a failure without effect",
    "info": "treated as indeterminate",
    "error": "treated as indeterminate",
}
_RESULT_WORDS: Final = frozenset(
    {
        "fail", "rejected", "refused", "denied", "timeout", "timedout", "error", "failed", "failure", "indeterminate",
        "crashed", "cancelled", "canceled", "aborted", "unavailable", "deadlineexceeded",
    }
)  # fmt: skip


class Signal(NamedTuple):
    """A field that reports an outcome, as a reader decoded it."""

    role: SignalRole
    field: str
    value: Value


class Decision(NamedTuple):
    """The outcome of an operation.

    Attributes:
        kind: OK, FAIL or INFO.
        is_absent: Whether the operation is a read that found nothing.
        error: The reason for a FAIL or INFO, for `Event.error`.
        entry: The record of the decision, without count and line; None if no field said anything.
        is_given: Whether the user gave the meaning of the deciding word.
    """

    kind: Kind
    is_absent: bool = False
    error: Value = None
    entry: CoverageEntry | None = None
    is_given: bool = False


class _Reading(NamedTuple):
    """The meaning of one signal. It is None for an unknown word."""

    signal: Signal
    name: str
    meaning: Meaning | None
    is_given: bool = False


SUCCESS: Final = Decision(Kind.OK)


def decide(signals: Sequence[Signal], action: ActionClass, overrides: Mapping[str, Meaning]) -> Decision:
    """Return the outcome that the signals of a completed operation report. `overrides` are the user's meanings."""
    readings = [reading for signal in signals if (reading := _read(signal, action, overrides))]
    if count_in(signals):  # an update that matched a row may have modified none, because the value was the same
        readings = [each for each in readings if each.signal.role != "count"]
    if any(each.signal.role != "span" for each in readings):  # attributes are more specific than the status of a span
        readings = [each for each in readings if each.signal.role != "span" or each.meaning != "ok"]
    if any(each.meaning == "ok" for each in readings):  # a success may have a reason too, such as "cache hit"
        readings = [each for each in readings if each.meaning or plain_name(each.signal.field) != "reason"]
    if not readings:
        return SUCCESS
    chosen = min(readings, key=_precedence)
    meaning, doubt = chosen.meaning or "info", _doubt(chosen, readings, action)
    if meaning == "absent" and action == "other" and not chosen.is_given:
        doubt = "it is unknown whether the action reads or updates"
    if doubt:
        entry = outcome_entry(chosen.name, "unchecked", f"{doubt}, so it is treated as indeterminate")
        return Decision(Kind.INFO, error=_error(chosen, readings), entry=entry)
    entry = outcome_entry(chosen.name, "interpreted", _REASONS[meaning] + ", as requested" * chosen.is_given)
    if meaning == "error":
        entry = replace(
            entry, remedy=f"if it proves that there was no effect, pass --outcomes {shell.quote(chosen.name)}=fail"
        )
    if meaning == "ok" or (meaning == "absent" and action in {*OBSERVERS, "other"}):
        return Decision(Kind.OK, meaning == "absent", None, entry, chosen.is_given)
    kind = Kind.INFO if meaning in {"info", "error"} else Kind.FAIL
    return Decision(kind, error=_error(chosen, readings), entry=entry, is_given=chosen.is_given)


def outcome_entry(name: str, treatment: Treatment, reason: str) -> CoverageEntry:
    """Return the coverage entry for a word. An unchecked one says how to give its meaning."""
    remedy = f"pass --outcomes {shell.quote(name)}={'|'.join(CHOICES)}" if treatment == "unchecked" else ""
    return CoverageEntry(kind="outcome", name=name, treatment=treatment, reason=reason, remedy=remedy)


def presence_in(signals: Sequence[Signal]) -> tuple[str, bool] | None:
    """Return the name of a flag such as `found`, and whether it says that the key was there; None if there is none."""
    for role, field, value in signals:
        if role in {"found", "missing"} and (truth := _TRUTH.get(word_of(value).lower())) is not None:
            return field, truth == (role == "found")
    return None


def count_in(signals: Sequence[Signal]) -> int | None:
    """Return the highest number of affected rows that a field reports, or None if there is none."""
    words = (word_of(value).removesuffix(".0") for role, _, value in signals if role == "count")
    return max((int(word) for word in words if word.isdecimal() and len(word) < 20), default=None)


def reports_presence(signals: Sequence[Signal]) -> bool:
    """Return whether the fields of a successful read say that it found something, and not only that it succeeded."""
    words = (word_of(value) for role, _, value in signals if role == "status")
    is_found = any(code_in(word) in {"200", "203"} or word.lower() in {"found", "hit"} for word in words)
    return is_found or (presence_in(signals) or ("", False))[1]


def is_outcome_word(result: Value, overrides: Mapping[str, Meaning]) -> bool:
    """Return whether a value in a result column is a word such as `timeout`, which stands in place of a result."""
    if not isinstance(result, str):
        return False
    lowered = result.lower()
    return (
        lowered.replace(" ", "").replace("_", "").replace("-", "") in _RESULT_WORDS
        or (lowered.startswith("err") and re.match(r"Err[A-Z]\w+$|(?i:err(?:or)?): ", result) is not None)
        or (bool(overrides) and key_of(result) in overrides)
    )


def _read(signal: Signal, action: ActionClass, overrides: Mapping[str, Meaning]) -> _Reading | None:
    """Return the meaning of one signal, or None if it says nothing."""
    role, field, value = signal
    word = "" if value is None else word_of(value)
    truth = _TRUTH.get(word.lower())
    name = name_of(word)
    meaning: Meaning | None
    if role == "count":
        if action in {*OBSERVERS, "delete"} or count_in([signal]) != 0:
            return None  # the count of a delete is its result
        name, meaning = f"{field}:0", "conflict"
    elif role == "status" and word == "EXISTS" and action in {"swap", "write"}:  # memcached
        meaning = "conflict"
    elif role in _FLAGS and truth is not None:
        name, meaning = f"{field}:{str(truth).lower()}", _FLAGS[role][truth]
        if meaning == "absent" and action not in OBSERVERS:
            return None  # for other actions this is a result, and not an outcome
        if meaning is None and role != "ambiguous" and key_of(name) not in overrides:
            return None
        if word == "1" and plain_name(field) == "timeout":
            meaning = None  # it may be a duration
    elif (
        (role == "error" and means_no_error(value))
        or word.lower() in {"", "unset"}
        or (role == "unknown" and word[0].isdigit())
    ):
        return None
    elif role == "error" and truth:
        name, meaning = f"{field}:true", "error"
    elif role == "grpc" and word.isdecimal() and len(word) <= 2 and int(word) < len(GRPC_STATUSES):
        name = GRPC_STATUSES[int(word)]
        signal, meaning = signal._replace(value=name), meaning_of(name)
    else:
        meaning = meaning_of(word)
    for spelling in (name, word, code_in(word)) if overrides else ():
        if spelling and key_of(spelling) in overrides:
            return _Reading(signal, name, overrides[key_of(spelling)], is_given=True)
    return _Reading(signal, name, meaning)


def _precedence(reading: _Reading) -> tuple[bool, float]:
    """Rank the readings of one operation; the lowest decides."""
    order: tuple[Meaning | None, ...] = ("info", "conflict", "absent", "fail", None, "error", "ok")
    if reading.is_given and reading.meaning == "ok":  # it overrules a general error, but not a specific one
        return True, order.index("error") - 0.5
    if reading.signal.role in {"found", "count"} and not reading.is_given:  # it is also zero if the request failed
        return True, order.index("error") + 0.5
    return not reading.is_given, order.index(reading.meaning)


def _doubt(chosen: _Reading, readings: Sequence[_Reading], action: ActionClass) -> str:
    """Return why the deciding word cannot be relied on, or "" if it can."""
    if chosen.is_given or (chosen.signal.role == "unknown" and chosen.meaning):
        return ""
    success = next((each for each in readings if each.meaning == "ok"), None)
    if success is not None and chosen.meaning in {None, "info", "fail", "error"}:
        is_refused_swap = action == "swap" and chosen.signal.role == "success"
        return "" if is_refused_swap else f"{success.signal.field} reports success in the same operation"
    if chosen.signal.role == "ambiguous" and chosen.meaning is None:
        return "it may mean a failure, or that nothing was found"
    if chosen.meaning is not None:
        return ""
    word, value = word_of(chosen.signal.value), chosen.signal.value
    if chosen.signal.role != "error":
        return "its meaning is unknown"
    # A message in an error field reports that something went wrong, but a single word may be any status.
    is_message = " " in word or isinstance(value, Map)
    if action in {*OBSERVERS, "other"} and (not is_message or hints_at_absence(word) or value == Map()):
        return "it may mean that nothing was found"
    return "" if is_message or any(each.meaning == "error" for each in readings) else "its meaning is unknown"


def _error(chosen: _Reading, readings: Sequence[_Reading]) -> Value:
    """Return the deciding word of a failed precondition. For other outcomes, prefer the content of an error field."""
    if chosen.meaning not in {"conflict", "absent"}:
        chosen = next((each for each in readings if each.signal.role == "error"), chosen)
    if chosen.signal.role != "error" and chosen.name.lower() in {"fail", "info", "false"}:
        return None
    return chosen.name if chosen.signal.role in {*_FLAGS, "count"} and ":" in chosen.name else chosen.signal.value
