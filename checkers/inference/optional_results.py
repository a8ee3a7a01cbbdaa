"""The results of updates for which the model expects only an acknowledgement, in runs that upheld drives.

A client function may return anything from a write. The results that say whether a delete or a set's update changed
anything are checked, and a constant false, 0 or 1 is left to `constant_results`. The others are set aside with a coverage entry,
which is unchecked only if they show a refusal. `assess` does the same for a file whose header has `OPTIONAL_RESULTS`.

An old value is set aside too. These runs write small numbers, so after `put(1)` and `put(2)`, a delete that returns 1
may report a stale value, a count or a revision. Only `stress` makes a separate run that tells them apart.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Final

import numpy as np
from msgspec import structs

from ...histories.coverage import CoverageEntry
from ...histories.event import MISSING, Kind
from ...histories.header import OPTIONAL_RESULTS
from ...histories.history import History
from ...histories.values import Map, Value, same
from ...specs.model import Model, acknowledgements
from ...specs.objects.element_set import ElementSet
from ...specs.objects.kv import KeyValue
from ...specs.objects.multiset import Multiset
from ...specs.objects.registry import MODELS
from ...specs.workloads.base import is_result_required
from .decisions import Decision, Indices, ignored, interpreted, unchecked
from .deletes import reported_results
from .grammar import NOT_FOUND, means_absent
from .results import is_plain_acknowledgement, may_be_refusal
from .stored import StoredValues, initial_values
from .view import NOTHING, Mask, OperationView
lazy from .readings import is_refuted
lazy from .workloads import KnownWorkload

_REMOVALS: Final = ("delete", "remove")
_REPORTERS: Final = ("add", *_REMOVALS)
_REPORTING_MODELS: Final = (ElementSet, KeyValue)


def is_interpreted(model: Model[Any]) -> bool:
    """Return whether inference interprets results for this model. Any other would compare `"OK"` with its own null."""
    return type(model) in MODELS.values() and not getattr(model, "takes_raw_history", False)


def set_aside_optional_results(
    history: History, model: Model[Any], omitted: Mapping[str, int]
) -> tuple[History, list[CoverageEntry]]:
    """Return the history without the optional results that cannot be checked, and the entries for them."""
    extra = Map({name: each for name, each in history.header.extra.items() if name != OPTIONAL_RESULTS})
    view = OperationView(history.replace(header=structs.replace(history.header, extra=extra)))
    possible_reports = _find_possible_reports(view, model)
    for action in sorted(view.actions & acknowledgements(model).keys()):
        if is_result_required(model, action, True) or action in possible_reports:
            continue
        if is_interpreted(model) and action in _REPORTERS and _returns_one_flag(view, action):
            # Inference would take a constant false for a report at once, and refute a client that means nothing by it.
            rows = view.has_action(action) & view.has_type(view.result, bool)
            view.apply(interpreted("result", "treated as 0", ""), rows, result=view.column_of(rows, [0]))
        elif (flag := _find_count_beside_null(view, model, action)) is not None:
            # Inference would leave it unchecked, as a possible old value. Old values are accepted here.
            rows = view.has_action(action) & view.has_type(view.result, int)
            view.apply(interpreted("result", "treated as a flag", ""), rows, result=view.column_of(rows, [flag]))
        elif _reports_presence(view, model, action):
            decision = _accepted("it seems to say whether a value was there before, which the model does not check")
            view.apply(decision, view.has_action(action) & view.is_ok, result=MISSING)
        elif _fits_neither_meaning(view, model, action):
            reason = "it says correctly neither whether the element was new, nor whether it was there before"
            decision = unchecked("result", reason, "return whether the set changed, or None", is_ambiguous=True)
            view.apply(decision, view.has_action(action) & view.is_ok, result=MISSING)
        elif not reports_changes(view, model, action):
            _set_aside(view, action)
    if "cas" in acknowledgements(model) and view.results("cas") & NOTHING and not _none_is_a_match(view, history):
        reason = "None does not say whether the value matched"
        remedy = "return True or False, or leave cas out of the actions"
        rows = view.has_action("cas") & view.is_ok & view.has_type(view.result, *NOTHING)
        view.apply(unchecked("result", reason, remedy, is_ambiguous=True), rows)
    return view.history(), [*view.coverage(), *_omitted_entries(omitted)]


def _find_possible_reports(view: OperationView, model: Model[Any]) -> set[str]:
    """Return the actions whose flags are left to inference, which checks them or records them as unchecked.

    These return both flags among other results, null or false from a removal, or only true although the set's other
    update returns both flags.
    """
    if type(model) not in _REPORTING_MODELS:
        return set()
    varying = {action for action in _REPORTERS if _has_both_flags(view, action)}
    mixed = {action for action in varying if len(view.results(action)) > 1}
    if bool in view.results("add"):  # its false may be a refusal
        mixed.discard("add")
    mixed |= {action for action in _REMOVALS if _returns_besides_null(view, action, False)}
    if type(model) is KeyValue or not varying:
        return mixed
    return mixed | {action for action in {*_REPORTERS} - varying if _returns_only_true(view, action)}


def _has_both_flags(view: OperationView, action: str) -> bool:
    """Return whether the results include true and false, or their only numbers are 0 and 1 and repeat no value."""
    rows = view.has_action(action) & view.has_value(view.result)
    if (view.result[rows] == view.argument[rows]).all():
        return False
    results = view.distinct_results(action)
    if len({each for each in results if type(each) is bool}) == 2:
        return True
    numbers = {each for each in results if type(each) is int}
    return numbers == {0, 1} and not numbers <= {*view.distinct_arguments("put")}


def _returns_only_true(view: OperationView, action: str) -> bool:
    return view.results(action) - NOTHING == {bool} and False not in view.distinct_results(action)


def _none_is_a_match(view: OperationView, history: History) -> bool:
    """Return whether no cas returned True, and one reported a mismatch, by False or an error that no other action has."""
    flags = [each for each in view.distinct_results("cas") if isinstance(each, bool)]
    if flags:
        return not any(flags)
    failed = [each for each in history.operations if each.outcome is Kind.FAIL]
    other_errors = {each.error for each in failed if each.action != "cas"}
    return any(each.error not in other_errors for each in failed) and not _none_follows_a_mismatch(view, history)


def _none_follows_a_mismatch(view: OperationView, history: History) -> bool:
    """Return whether calls of cas that expected a value that was never read returned, and none had a visible effect.

    The errors of other calls are then no mismatches, but conflicts or outages.
    """
    read = {None, *view.distinct_results("read", "get")}
    returned = (each.argument for each in history.operations if each.action == "cas" and each.outcome is Kind.OK)
    offered = {pair[1] for pair in returned if isinstance(pair, tuple) and len(pair) == 2 and pair[0] not in read}
    return bool(offered) and read.isdisjoint(offered)


def _accepted(reason: str) -> Decision:
    return Decision("field", "result", "accepted", reason, is_per_action=True)


def _reports_presence(view: OperationView, model: Model[Any], action: str) -> bool:
    """Return whether the results of a write seem to say if a value was there before, in a form that no model checks."""
    is_set = isinstance(model, ElementSet | Multiset)
    if _marks_creation(view, action, flag=False, by_element=is_set):
        return type(model) is not ElementSet or _may_mark_new_elements(view, model, flag=False)
    return type(model) is not ElementSet and _marks_creation(view, action, flag=True, by_element=is_set)


def _fits_neither_meaning(view: OperationView, model: Model[Any], action: str) -> bool:
    """Return whether a set's adds are wrong as reports of changes, but may say whether the element was there before."""
    if type(model) is not ElementSet or action != "add" or not _returns_flags(view, action):
        return False
    return _first_adds_may_return_false(view, model) and not _may_mark_new_elements(view, model, flag=True)


def _first_adds_may_return_false(view: OperationView, model: ElementSet) -> bool:
    """Return whether, for each new element, some add that can have been the first did not return true.

    Under every consistency model, the first add finds the element absent. Later ones may too, at other replicas.
    """
    initial = [*initial_values(view, model)]
    elements = view.distinct(view.argument[view.has_action("add")])
    adds = view.has_action("add") & ~view.has_outcome(Kind.FAIL)
    adds &= view.among(view.argument, (code for code, each in elements.items() if each not in initial))
    completed = adds & view.is_ok
    targets = _targets(view, by_element=True)

    first_ends: dict[int, int] = {}
    for target, end in zip(targets[completed].tolist(), view.pairing.ended[completed].tolist(), strict=True):
        first_ends[target] = min(end, first_ends.get(target, end))

    true_codes = (code for code, each in view.distinct(view.result[completed]).items() if each)
    others = adds & ~(completed & view.among(view.result, true_codes))
    starts = zip(targets[others].tolist(), view.pairing.began[others].tolist(), strict=True)
    explained = {target for target, start in starts if start <= first_ends.get(target, start)}
    return explained >= first_ends.keys()


def _targets(view: OperationView, *, by_element: bool) -> Indices:
    """Return a number for the key of each operation, or for its key and its element."""
    return (view.key.astype(np.int64) << 32) + (view.argument if by_element else 0)


def _may_mark_new_elements(view: OperationView, model: ElementSet, *, flag: bool) -> bool:
    """Return whether a set's updates have an order in which exactly the adds of new elements return `flag`.

    The reads are left out, because the run may allow them to be stale.
    """
    updates, decision = OperationView(view.history()), interpreted("result", "it is a report")
    adds = updates.has_action("add") & updates.is_ok
    is_new = [each == flag for each in updates.values_at(updates.result, adds)]
    updates.apply(decision, adds, result=updates.column_of(adds, is_new))
    updates.apply(decision, updates.has_action("remove"), result=MISSING)
    updates.apply(decision, ~updates.has_action("add", "remove"), action=MISSING)
    return not is_refuted(updates.history(), KnownWorkload("", model=model.reporting_changes()))


def _marks_creation(view: OperationView, action: str, *, flag: bool, by_element: bool) -> bool:
    """Return whether a write returns `flag` once for each key or element, and again only as often as that is removed."""
    if action in _REMOVALS or not (view.has_keys or by_element) or not _returns_flags(view, action):
        return False
    targets = _targets(view, by_element=by_element)
    writes = view.has_action(action)
    codes = (code for code, each in view.distinct(view.result[writes]).items() if each == flag)
    initial = [*initial_values(view, None)] if by_element else []
    initial_codes = (code for code, each in view.distinct(view.argument[writes]).items() if each in initial)
    flagged, written, excused, removed = (
        Counter(targets[rows].tolist())
        for rows in (
            writes & view.among(view.result, codes),
            writes & view.is_ok,
            writes & (view.has_outcome(Kind.INFO) | view.among(view.argument, initial_codes)),
            view.has_action(*_REMOVALS),
        )
    )
    return all(1 - excused[each] <= flagged[each] <= 1 + removed[each] for each in written)


def _returns_flags(view: OperationView, action: str) -> bool:
    """Return whether the results are true and false, or 1 and 0."""
    return {*view.results(action)} in ({bool}, {int}) and {*view.distinct_results(action)} == {0, 1}


def _returns_one_flag(view: OperationView, action: str) -> bool:
    """Return whether the results are all false, all 0 or all 1. For these clients, true is an acknowledgement."""
    types, results = {*view.results(action)}, view.distinct_results(action)
    return (types, results) in (({bool}, [False]), ({int}, [0]), ({int}, [1]))


def _find_count_beside_null(view: OperationView, model: Model[Any], action: str) -> bool | None:
    """Return the flag for the 1, or for a removal's 0, that some calls return while all others return null."""
    if type(model) not in _REPORTING_MODELS or action not in _REPORTERS:
        return None
    if _returns_besides_null(view, action, 1):
        return True
    may_be_old_value = action == "delete" and 0 in StoredValues(view, model)
    if action in _REMOVALS and _returns_besides_null(view, action, 0) and not may_be_old_value:
        return False
    return None


def _returns_besides_null(view: OperationView, action: str, result: Value) -> bool:
    """Return whether some calls return null, and all others `result`."""
    others = [each for each in view.distinct_results(action) if type(each) not in NOTHING]
    return bool(view.results(action) & NOTHING) and len(others) == 1 and same(others[0], result)


def reports_changes(view: OperationView, model: Model[Any], action: str) -> bool:
    """Return whether the results say if the operation changed anything. A constant result says nothing."""
    if len(view.distinct_results(action)) < 2 or _reports_presence(view, model, action):
        return False
    if type(model) is KeyValue and action == "delete":
        return reported_results(view) is not None
    return type(model) is ElementSet and _returns_flags(view, action)


def _set_aside(view: OperationView, action: str) -> None:
    completed = view.has_action(action) & view.is_ok
    rows = completed & view.has_value(view.result)
    results = view.distinct(view.result[rows])
    is_constant = len(results) == 1 and bool((rows == completed).all())
    plain = rows & view.among(view.result, (code for code, each in results.items() if is_plain_acknowledgement(each)))
    echoes = rows & ((view.result == view.argument) | (view.result == view.key))
    refusals = _find_refusals(view, action, rows & ~plain & ~echoes & (not is_constant))
    view.apply(ignored("result", "it is an acknowledgement, or repeats the request"), plain | echoes, result=MISSING)
    reason, remedy = "it may mean that the update was refused", "raise an exception that is listed in `definite`"
    view.apply(unchecked("result", reason, remedy, is_ambiguous=True), refusals, result=MISSING)
    decision = _accepted("it is always the same" if is_constant else "the model does not check it")
    view.apply(decision, rows & ~plain & ~echoes & ~refusals, result=MISSING)


def _find_refusals(view: OperationView, action: str, rows: Mask) -> Mask:
    """Return the mask of the results in `rows`, which are no acknowledgements, that may report a refusal."""
    results = view.distinct(view.result[rows])
    are_statuses = all(type(each) is int and 400 <= each < 600 for each in results.values())
    may_be_absent = action in _REMOVALS or (rows & view.among(view.result, view.argument)).any()
    refusals = (
        code
        for code, each in results.items()
        if (are_statuses or may_be_refusal(each)) and not (may_be_absent and _may_mean_absent(each))
    )
    return rows & view.among(view.result, refusals)


def _may_mean_absent(result: Value) -> bool:
    """Return whether a result may say that there was nothing to remove, or no previous value."""
    parts = result.values() if isinstance(result, Map) else (result,)
    return any(each is False or each == NOT_FOUND or means_absent(each) for each in parts)


def _omitted_entries(omitted: Mapping[str, int]) -> Iterator[CoverageEntry]:
    reason = "it was not recorded, because it is no short JSON value or the model expects none"
    for action, count in sorted(omitted.items()):
        if count:
            yield CoverageEntry(kind="value", name=f"{action}.result", treatment="accepted", reason=reason, count=count)
