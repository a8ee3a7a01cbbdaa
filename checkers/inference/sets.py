"""Interpretation of the results of set operations, which may say whether the set changed."""

from __future__ import annotations

from typing import Any

import numpy as np

from ...histories.event import MISSING, Kind
from ...histories.values import identity
from ...specs.objects.element_set import ElementSet
from .constant_results import adds_only_new_elements
from .decisions import checked, ignored, unchecked
from .results import replace_by_flags, set_aside_results
from .stored import initial_values
from .view import OperationView


def reports_changes(view: OperationView, action: str) -> bool:
    """Return whether the results say if the operation changed anything: booleans with a false, or counts 0 and 1."""
    rows = view.has_action(action) & view.is_ok
    if (view.result[rows] == view.raw_argument[rows]).all():
        return False
    if view.results(action) == {int}:
        return {*view.distinct_results(action)} == {0, 1}
    if view.results(action) == {bool}:
        return False in view.distinct_results(action)
    results = view.distinct(view.result[rows & (view.result != view.raw_argument)]).values()
    return any(each is False for each in results) and all(isinstance(each, bool | None) for each in results)


def _returns_redis_counts(view: OperationView, model: ElementSet | None, action: str) -> bool:
    """Return whether the action is SADD or SREM of one element, and returns counts that could be wrong."""
    rows = view.has_action(action) & view.is_ok
    if view.results(action) != {int} or not view.had_action("SADD", "SREM")[rows].all():
        return False
    if tuple in view.arguments(action) or (view.result[rows] == view.raw_argument[rows]).all():
        return False
    return {*view.distinct_results(action)} <= {0, 1} and not adds_only_new_elements(view, model)


def counts_to_booleans(view: OperationView, action: str) -> None:
    """Turn the results 0 and 1 into false and true."""
    selected = view.has_action(action) & view.has_type(view.result, int)
    flags = {code: each == 1 for code, each in view.distinct(view.result[selected]).items() if each in {0, 1}}
    replace_by_flags(view, selected & view.among(view.result, flags), flags)


def interpret_set_results(view: OperationView, model: ElementSet | None) -> bool:
    """Interpret the results of a set that is checked for linearizability. Return whether updates report changes."""
    counts_to_booleans(view, "contains")
    is_declared = model is not None and model.reports_changes
    reporting = [
        action
        for action in ("add", "remove")
        if is_declared or reports_changes(view, action) or _returns_redis_counts(view, model, action)
    ]
    for action in ("add", "remove"):
        if action in reporting or (reporting and model is None and view.results(action) == {bool}):
            counts_to_booleans(view, action)
            rows = view.has_action(action) & view.has_type(view.result, bool)
            view.apply(checked("result", "it says whether the set changed"), rows)
        else:
            set_aside_results(view, action, may_be_false=True)
            if reporting:  # the model would take the true of add(true) for a report
                rows = view.has_action(action) & view.has_type(view.result, bool)
                view.apply(ignored("result", "it is an acknowledgement"), rows, result=MISSING)
    return bool(reporting)


def interpret_add_results(view: OperationView) -> None:
    """Interpret the results of `add` in a history of a grow-only set or a counter."""
    if tuple not in view.results("read"):
        set_aside_results(view, "add", may_be_false=True, remedy="if it is the sum, pass --actions add=add-and-get")
    elif reports_changes(view, "add"):
        _check_added_results(view)
    else:
        set_aside_results(view, "add", may_be_false=True)


def _check_added_results(view: OperationView) -> None:
    """Check the results of the adds to a grow-only set: one add of each element may report it as new, and no earlier."""
    rows = view.has_action("add") & ~view.has_outcome(Kind.FAIL)
    present = {*map(identity, initial_values(view, None))}
    indices = np.flatnonzero(rows)
    elements = [*zip(view.key[rows].tolist(), map(identity, view.values_at(view.argument, rows)), strict=True)]
    results = view.values_at(view.result, rows)
    first_began: dict[Any, int] = {}
    new = set[Any]()
    is_wrong = np.zeros(len(rows), dtype=np.bool_)
    for index, element, result in zip(indices.tolist(), elements, results, strict=True):
        if result is None or result:
            first_began.setdefault(element, int(view.pairing.began[index]))
        if result:
            is_wrong[index] = element in new or element[1] in present
            new.add(element)
    for index, element, result in zip(indices.tolist(), elements, results, strict=True):
        if result is not None and not result and element[1] not in present:
            is_wrong[index] = first_began.get(element, np.inf) > view.pairing.ended[index]
    reason = "it does not say correctly whether the element was new"
    remedy = "if the add was refused, record it as a fail; otherwise pass --model set"
    answered = rows & view.has_value(view.result)
    view.apply(checked("result", "it says whether the element was new"), answered & ~is_wrong, result=MISSING)
    view.apply(unchecked("result", reason, remedy, is_ambiguous=True), is_wrong, result=MISSING)
