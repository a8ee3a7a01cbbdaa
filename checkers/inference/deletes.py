"""Interpretation of deletes: the value that some carry, and the count or boolean that some return."""

from __future__ import annotations

from typing import Any

import numpy as np

from ...histories.columnar.columns import ABSENT
from ...histories.event import MISSING, Kind
from ...histories.values import same
from ...specs.model import Model
from ...specs.objects.kv import KeyValue
from ...specs.objects.reporting_kv import ReportingKeyValue
from .decisions import checked, ignored, unchecked
from .grammar import is_empty, split_key
from .results import set_aside_results
from .stored import initial_values
from .view import Mask, OperationView
from .workloads import Alternative, KnownWorkload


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


def interpret_delete_results(view: OperationView, model: Model[Any] | None) -> KnownWorkload | None:
    """Set aside the results of deletes, or return a store that checks them if they say whether the key existed."""
    results = _reported_results(view)
    is_store = view.actions <= KeyValue.actions and (model is None or type(model) is KeyValue)
    if results is None or not is_store or not view.has_value(view.argument[view.has_action("put")]).all():
        set_aside_results(view, "delete", may_be_false=True)
        return None
    view.apply(checked("result", "it says whether the key existed"), view.has_action("delete") & view.is_ok)
    initial = model.absent_reads if isinstance(model, KeyValue) and model.absent_reads is not None else MISSING
    note = "" if model else "treated as a key-value store whose deletes return whether the key existed"
    workload = KnownWorkload(KeyValue.name, note, model=ReportingKeyValue(initial, results=results))
    if len(view.distinct_results("delete")) > 1 and (model is not None or not isinstance(results[0], bool)):
        return workload
    reason = "if it says whether the key existed, the history is refuted, but it may only report success"
    remedy = "record a delete that did not take effect as a fail" + ("" if model else ", or pass --model kv")
    lenient = ReportingKeyValue(initial, results=results, is_exact=False)
    return workload._replace(alternative=Alternative(lenient, "delete", unchecked("result", reason, remedy)))


def _reported_results(view: OperationView) -> tuple[int, int] | None:
    """Return the results for an absent and a present key, or None if the deletes do not all return one of them."""
    rows, results = view.has_action("delete") & view.is_ok, view.distinct_results("delete")
    if (view.result[rows] == view.raw_argument[rows]).all() or (view.result[rows] == view.key[rows]).all():
        return None
    if view.results("delete") == {bool} and False in results:
        return False, True
    is_count = view.results("delete") == {int} and {*results} <= {0, 1} and any(same(each, 1) for each in results)
    return (0, 1) if is_count else None
