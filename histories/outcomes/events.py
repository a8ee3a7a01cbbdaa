"""Errors and status fields of events that have an explicit type: ok, fail or info."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import accumulate
from math import inf

import msgspec
import numpy as np

from ..columnar.columns import ABSENT, CODES, KINDS, Columns, is_among
from ..columnar.pairing import Pairing
from ..coverage import CoverageEntry
from ..event import MISSING, NOTHING, Kind, Missing, Process, may_be_client
from ..field_names import signal_role
from ..tally import Tally
from ..values import Map, Value
from .actions import ActionClass, classify_action
from .decision import SUCCESS, Decision, Signal, decide, outcome_entry
from .words import Meaning, meaning_of_event_error


def signals_of(error: Value, extra: Map) -> tuple[Signal, ...]:
    """Return the fields of a completion that report an outcome."""
    signals = [Signal(role, name, value) for name, value in extra.items() if (role := signal_role(name))]
    return (*signals, *(() if error is None else (Signal("error", "error", error),)))


class TypeOverrider:
    """Changes the type of each completion that has a word whose meaning the user gave."""

    def __init__(self, overrides: Mapping[str, Meaning], tally: Tally) -> None:
        self._overrides, self._tally = overrides, tally
        self._arguments: dict[Process, Value | Missing] = {}

    def apply(
        self,
        line: int,
        process: Process,
        kind: Kind,
        action: str,
        *,
        value: Value | Missing,
        error: Value,
        extra: Map,
        may_be_pair: bool,
    ) -> tuple[Kind, Value | Missing, Value]:
        """Return the kind, value and error of the next event. With `may_be_pair`, values may be `[key value]`."""
        if kind is Kind.INVOKE:
            self._arguments[process] = value
        is_client = type(process) is int or kind is not Kind.INFO or process in self._arguments
        if kind is Kind.INVOKE or not is_client or not may_be_client(process, action):
            return kind, value, error
        argument, signals = self._arguments.pop(process, MISSING), signals_of(error, extra)
        decision = decide(signals, classify_action(action), self._overrides) if signals else SUCCESS
        if not decision.is_given or decision.entry is None:
            return kind, value, error
        self._tally.add(decision.entry, line)
        if decision.is_absent or (decision.kind is Kind.OK and value is MISSING and classify_action(action) == "read"):
            is_pair = may_be_pair and isinstance(argument, tuple) and argument[1:] == (None,)
            value = argument if is_pair else None
        return decision.kind, value, decision.error


def account_for_outcomes(columns: Columns, pairing: Pairing, lines: Sequence[int]) -> list[CoverageEntry]:
    """Return entries for the types that other fields contradict, and for the failed reads that found nothing."""
    operations = np.flatnonzero(pairing.completion != ABSENT)
    rows = pairing.completion[operations]
    reads = columns.has_action([action for action in columns.actions if classify_action(action) == "read"])
    reporting = {index for index, extra in columns.extras.items() if any(map(signal_role, extra))}
    has_error = is_among(columns.index[rows], columns.errors) & ((columns.kind[rows] == CODES[Kind.OK]) | reads[rows])
    selected = has_error | is_among(columns.index[rows], reporting)
    tally, not_found = Tally(), list[tuple[int, str, int | None]]()
    for operation, row in zip(operations[selected].tolist(), rows[selected].tolist(), strict=True):
        index, kind, code = int(columns.index[row]), KINDS[columns.kind[row]], int(columns.value[row])
        action, error = classify_action(columns.actions[columns.action[row]]), columns.errors.get(index)
        decision = _decide(signals_of(error, columns.extras.get(index, NOTHING)), action)
        line = lines[index] if index < len(lines) else None
        if decision.entry is None:
            continue
        if (
            kind is not Kind.OK
            and action == "read"
            and (decision.is_absent or meaning_of_event_error(error) == "absent")
        ):
            not_found.append((operation, decision.entry.name, line))
        elif kind is Kind.OK or decision.kind is Kind.OK:
            result = MISSING if code == ABSENT else columns.values[code]
            if _agrees(kind, result, action, decision):
                tally.add(outcome_entry(decision.entry.name, "checked", "agrees with the type of its event"), line)
            else:
                reason = f"casts doubt on the type {kind} of its event, which is kept"
                tally.add(outcome_entry(decision.entry.name, "unchecked", reason), line, event=index)
    for (_, name, line), follows_write in zip(not_found, _follow_writes(columns, pairing, not_found), strict=True):
        tally.add(_not_found_entry(name, follows_write=follows_write), line)
    return tally.entries()


@lru_cache(maxsize=4096)
def _decide(signals: tuple[Signal, ...], action: ActionClass) -> Decision:
    return decide(signals, action, {})


def _agrees(kind: Kind, result: Value | Missing, action: ActionClass, decision: Decision) -> bool:
    """Return whether the outcome that an event's other fields report is compatible with its type and result."""
    if kind is not Kind.OK:  # a request may be answered, and still be refused by its condition
        return decision.kind is not Kind.OK or decision.is_absent or action not in {"read", "write"}
    if decision.is_absent:
        return result is MISSING or not result
    if decision.kind is Kind.OK or result is False:
        return True
    if (
        result is None
        and action != "write"
        and re.fullmatch(r"(?!Err[A-Z]|Timeout$)[A-Z][a-z]\w*", str(decision.error))
    ):
        return action != "read" or meaning_of_event_error(decision.error) != "info"  # an exception in place of null
    return action == "delete" and meaning_of_event_error(decision.error) == "absent"


@lru_cache(maxsize=256)
def _not_found_entry(name: str, *, follows_write: bool) -> CoverageEntry:
    reason = "reports an absent value, but the read is not ok, so it observes nothing"
    entry = outcome_entry(name, "unchecked", reason + "; it follows an acknowledged write" * follows_write)
    return entry if follows_write else msgspec.structs.replace(entry, treatment="ignored")


def _follow_writes(columns: Columns, pairing: Pairing, reads: Sequence[tuple[int, str, int | None]]) -> Iterator[bool]:
    """Yield for each read whether it follows an acknowledged write of its key that nothing may have removed."""
    if not reads:
        return
    keys, arguments = columns.key[pairing.invocation], columns.value[pairing.invocation]
    kinds = np.where(pairing.completion == ABSENT, CODES[Kind.INFO], columns.kind[pairing.completion])
    ends = np.where(pairing.ended == ABSENT, inf, pairing.ended)
    classes = [classify_action(action) for action in columns.actions]
    writes: dict[int, list[tuple[float, float]]] = {}
    removals: dict[int, list[tuple[float, float]]] = {}
    relevant = np.isin(keys, keys[[read for read, _, _ in reads]]) & (kinds != CODES[Kind.FAIL])
    fields = (keys, columns.action[pairing.invocation], arguments, pairing.began, ends)
    for key, action, argument, began, ended in zip(*(each[relevant].tolist() for each in fields), strict=True):
        if classes[action] == "write" and argument != ABSENT and columns.values[argument] is not None:
            writes.setdefault(key, []).append((ended, began))
        elif classes[action] not in {"read", "swap"}:
            removals.setdefault(key, []).append((began, ended))
    for spans in (*writes.values(), *removals.values()):
        spans[:] = accumulate(sorted(spans), lambda before, span: (span[0], max(before[1], span[1])))
    for read, _, _ in reads:
        key, argument = int(keys[read]), int(arguments[read])
        has_hidden_key = key == ABSENT and argument != ABSENT and columns.values[argument] is not None
        written = _latest(writes.get(key, ()), int(pairing.began[read]))
        yield not has_hidden_key and written > _latest(removals.get(key, ()), float(ends[read]))


def _latest(spans: Sequence[tuple[float, float]], before: float) -> float:
    """Return the second element of the last pair whose first element is less than `before`."""
    place = bisect_left(spans, (before, -inf))
    return spans[place - 1][1] if place else -inf
