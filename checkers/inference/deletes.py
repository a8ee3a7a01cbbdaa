"""Interpretation of deletes: the value that some carry, and the count or boolean that some return."""

from __future__ import annotations

from typing import Any

import numpy as np

from ...histories.columnar.columns import ABSENT
from ...histories.event import MISSING, Kind
from ...specs.model import Model
from ...specs.objects.reporting_kv import Replies
from .decisions import checked, ignored, unchecked
from .grammar import is_empty, is_success_status, split_key
from .results import set_aside_results
from .stored import StoredValues, initial_values
from .view import NOTHING, Mask, OperationView


def drop_delete_values(view: OperationView, model: Model[Any] | None) -> None:
    """Drop the values of deletes. A value is unchecked if the delete could be conditional on it to any effect."""
    rows = view.has_action("delete") & view.has_value(view.argument)
    if not rows.any():
        return
    is_redundant = rows & (view.has_outcome(Kind.FAIL) | (view.argument == view.key))
    arguments, keys = view.values_at(view.argument, rows), view.values_at(view.key, rows)
    is_redundant[rows] |= [
        is_empty(each) or (split_key("delete", each) or (MISSING,))[0] == key
        for each, key in zip(arguments, keys, strict=True)
    ]
    is_current = rows & ~is_redundant & _deletes_current_value(view, model)
    view.apply(ignored("argument", "it is empty, or repeats the key"), is_redundant, argument=MISSING)
    view.apply(ignored("argument", "the key cannot hold another value at that time"), is_current, argument=MISSING)
    reason = "the delete is treated as unconditional, but the key may hold another value"
    remedy = "record a conditional delete as a cas to null, and another without a value"
    decision = unchecked("argument", reason, remedy, is_ambiguous=True)
    view.apply(decision, rows & ~is_redundant & ~is_current, argument=MISSING)


def _deletes_current_value(view: OperationView, model: Model[Any] | None) -> Mask:
    """Return the mask of the deletes during which the key can hold no value other than their argument.

    That is so if the writes that began before the delete ended close with a run of writes of its argument, and either
    there are no other writes, or an acknowledged one of the run lies between the end of the others and the delete.
    """
    never = np.iinfo(np.int64).max
    began, ended = view.pairing.began, np.where(view.pairing.ended == ABSENT, never, view.pairing.ended)
    is_delete, is_plain = view.has_action("delete"), view.has_action("put", "write", "set")
    writes = ~view.has_outcome(Kind.FAIL) & (is_plain | view.has_action("append", "cas"))
    indices = np.flatnonzero(writes | is_delete)
    has_initial = any(each is not None for each in initial_values(view, model))
    runs: dict[int, _Run] = {}
    mask = np.zeros(len(is_delete), dtype=np.bool_)
    for index in indices[np.argsort(np.where(is_delete, ended, began)[indices], kind="stable")].tolist():
        run = runs.setdefault(int(view.key[index]), _Run(has_initial=has_initial))
        value = int(view.argument[index]) if is_plain[index] or is_delete[index] else None
        if is_delete[index]:
            mask[index] = run.is_only_value(value, int(began[index]))
        else:
            run.add(value, int(began[index]), int(ended[index]))
    return mask


class _Run:
    """The latest writes to one key that all write the same value. None stands for a value that is not known."""

    def __init__(self, *, has_initial: bool) -> None:
        self._value: int | None = None
        self._ended: float | None = -1 if has_initial else None
        self._others_ended: float | None = None
        self._established = np.inf

    def add(self, value: int | None, began: int, ended: int) -> None:
        if value is None or value != self._value:
            self._value, self._others_ended, self._established = value, self._ended, np.inf
        self._ended = max(ended, self._ended or 0)
        if self._others_ended is not None and self._others_ended < began:
            self._established = min(self._established, ended)

    def is_only_value(self, value: int | None, since: int) -> bool:
        if self._ended is None:
            return True
        return value == self._value and (self._others_ended is None or self._established < since)


def interpret_delete_results(view: OperationView, *, is_store: bool) -> Replies:
    """Return what deletes reply if their results say whether the key existed, and otherwise set the results aside."""
    results = reported_results(view) if is_store else None
    if results is None:
        set_aside_results(view, "delete", may_be_false=True)
        return Replies()
    rows = view.has_action("delete") & view.is_ok
    silent = rows & view.has_type(view.result, *NOTHING)
    rows &= ~silent
    others = rows & ~_has_result(view, rows, results) & (not _is_redis_delete(view))
    view.apply(checked("result", "it says whether the key existed"), rows & ~others)
    reason = "the other deletes return 0 or 1, and no other count is possible for one key"
    decision = unchecked(
        "result", reason, "if it is a version, do not record it; if several keys are deleted, record a delete for each"
    )
    view.apply(decision, others, result=view.column_of(others, [None]))
    view.apply(ignored("result", "it is an acknowledgement"), silent, result=view.column_of(silent, [None]))
    return Replies(delete=results, is_partial=bool((others | silent).any()))


def reported_results(view: OperationView) -> tuple[int, int] | None:
    """Return the results for an absent and a present key, or None if the deletes return something else.

    Numbers are counts if the command is Redis's, or if both 0 and 1 occur. Other numbers among them are then wrong
    counts, unless all could be the removed values.
    """
    rows = view.has_action("delete") & view.is_ok
    if (view.result[rows] == view.raw_argument[rows]).all() or (view.result[rows] == view.key[rows]).all():
        return None
    if view.results("delete") - NOTHING == {bool} and False in view.distinct_results("delete"):
        return False, True
    if view.results("delete") != {int}:
        return None
    if _is_redis_delete(view):
        return 0, 1
    if not {0, 1} <= {*view.distinct_results("delete")}:
        return None
    others = [each for each in view.distinct_results("delete") if each not in {0, 1}]
    if not others:
        return 0, 1
    stored = StoredValues(view, None)
    return None if all(each in stored for each in (1, *others)) else (0, 1)


def _has_result(view: OperationView, rows: Mask, results: tuple[int, ...]) -> Mask:
    codes = (code for code, each in view.distinct(view.result[rows]).items() if each in results)
    return rows & view.among(view.result, codes)


def _is_redis_delete(view: OperationView) -> bool:
    """Return whether each delete is a Redis command on one key, whose result is defined as the number of removed keys."""
    rows = view.has_action("delete")
    is_single = not view.has_type(view.key[rows], tuple).any() and not any(
        isinstance(key, str) and (" " in key or "," in key) for key in view.distinct(view.key[rows]).values()
    )
    is_status = any(map(is_success_status, view.distinct_results("delete")))
    return is_single and not is_status and bool(view.had_action("DEL", "UNLINK", "HDEL")[rows].all())
