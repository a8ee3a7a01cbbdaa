"""Updates that always return the same true, 1 or 0, which may be an acknowledgement or a report on the state.

Such results are set aside, so they can neither refute a history nor count as evidence for it. But two removes of one
element that both return true are a violation if true means that the element was there. This module finds the model
under which the results are reports, and `readings.check_reports` withholds the pass unless that model holds too.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np

from ...histories.event import Kind
from ...histories.values import Value
from ...specs.model import Model, acknowledgements
from .names import recorded_names
from .stored import initial_values
from .view import Mask, OperationView
lazy from ...specs.objects.configurable_counter import ConfigurableCounter
lazy from ...specs.objects.counter import Counter
lazy from ...specs.objects.element_set import ElementSet
lazy from ...specs.objects.kv import KeyValue
lazy from ...specs.objects.lossy_map import LossyMap
lazy from ...specs.objects.multiset import Multiset
lazy from ...specs.objects.queue import Queue
lazy from ...specs.objects.reporting import Reporting
lazy from ...specs.objects.reporting_kv import Replies, ReportingKeyValue


class Report(NamedTuple):
    """The constant result of one action, read as a report.

    Attributes:
        action: The action.
        rows: The operations that returned it.
        result: The result in the form that the reporting model returns.
        meaning: What it reports, such as `says whether the set changed`.
        remedy: The clause that says how to have it checked, with its semicolon, or "".
    """

    action: str
    rows: Mask
    result: Value
    meaning: str
    remedy: str = ""


def find_reports(view: OperationView, model: Model[Any]) -> tuple[Model[Any], list[Report]]:
    """Return the results that were set aside but may be reports, and the variant of `model` that checks them all."""
    reports = []
    reporting = model
    for action in sorted(view.actions & acknowledgements(model).keys()):
        constant = _find_constant(view, action)
        if constant is None:
            continue
        rows, result = constant
        is_partial = bool((view.has_action(action) & view.is_ok & ~rows).any())
        if isinstance(model, ElementSet):
            if type(model) is not ElementSet or not adds_only_new_elements(view, model):
                reporting = model.reporting_changes()
                reports.append(Report(action, rows, bool(result), "says whether the set changed"))
        elif action == "delete" and isinstance(model, KeyValue) and isinstance(reporting, KeyValue):
            replies = model.replies if isinstance(model, ReportingKeyValue) else Replies()
            replies = replies._replace(delete=(False, True), is_partial=is_partial)
            reporting = ReportingKeyValue(model.given_initial, replies=replies)
            reports.append(Report(action, rows, bool(result), "says whether the key existed"))
        elif action == "delete" and isinstance(model, LossyMap) and result:  # a key may always be absent
            reporting = Reporting(reporting, action, lambda before, _: before is not None, is_partial=is_partial)
            reports.append(Report(action, rows, True, "says whether the key existed"))
        elif type(result) is int and isinstance(model, Counter | ConfigurableCounter | Multiset):
            # The first update returns the initial total if it reports the previous one.
            initial = view.header.initial if type(view.header.initial) is int else 0
            if result == initial:
                reporting = Reporting(reporting, action, lambda before, _: before)
                reports.append(Report(action, rows, result, "is the previous total"))
            else:
                reporting = Reporting(reporting, action, lambda _, after: after)
                remedy = _advise_total(view, model, action)
                reports.append(Report(action, rows, result, "is the new total", remedy))
        elif type(result) is int and isinstance(model, Queue) and recorded_names(view, action) <= {"lpush", "rpush"}:
            reporting = Reporting(reporting, action, lambda _, after: len(after))
            reports.append(Report(action, rows, result, "is the new length"))
    return reporting, reports


def _advise_total(view: OperationView, model: Model[Any], action: str) -> str:
    """Return the clause that names the option under which an update of a counter returns the new total."""
    if not isinstance(model, ConfigurableCounter):
        return ""
    verb = "increment" if model.meanings[action].sign > 0 else "decrement"
    return f"if it is the total, pass --actions {view.recorded_actions(action)[0]}={verb}-and-get; "


def _find_constant(view: OperationView, action: str) -> tuple[Mask, bool | int] | None:
    """Return the operations whose true, 1 or 0 was set aside, and that result, or None if it varies or is an echo."""
    recorded = view.raw_result
    updates = view.has_action(action) & view.is_ok
    is_echo = (recorded == view.raw_argument) | (recorded == view.argument)
    is_echo &= ~view.had_action("SADD", "SREM")  # These return a count, even for the element 1.
    is_unchecked = ~view.has_value(view.result) | (view.result == view.argument)
    dropped = updates & view.has_type(recorded, bool, int) & ~is_echo & is_unchecked
    if (recorded[dropped] == view.key[dropped]).all():
        return None
    match [*view.distinct(recorded[dropped]).items()]:
        case [(code, True)]:
            return updates & (recorded == code), True
        case [(code, int(number))] if number in {0, 1} and (recorded[updates] == code).all():
            return updates, number
    return None


def adds_only_new_elements(view: OperationView, model: Model[Any] | None) -> bool:
    """Return whether a set starts empty, nothing is removed, and each add has its own element and reports no repeat."""
    if "remove" in view.actions or any(initial_values(view, model)) or (model is not None and model.initial()):
        return False
    rows = view.has_action("add") & ~view.has_outcome(Kind.FAIL)
    if 0 in view.distinct(view.raw_result[rows & view.is_ok & (view.raw_result != view.raw_argument)]).values():
        return False
    elements = np.sort((view.key[rows].astype(np.int64) << 32) + view.argument[rows])
    return bool(np.diff(elements).all())
