"""Interpretation of the results of updates: acknowledgements, compare-and-sets, and results that report a change.

See docs/reference/check-inference.md.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from ...histories.event import MISSING, Missing
from ...histories.outcomes.words import may_mean_failure
from ...histories.values import Map, Value, same
from ...specs.model import Model, acknowledgements
from .decisions import OWN_MODEL, Unclear, ignored, interpreted, unchecked
from .fields import Field, account_for_fields, leaves
from .grammar import CAS_ACTIONS, SUCCESS_WORDS, field, is_acknowledgement, is_success_status, payload
from .names import plain_name
from .requests import envelope_fields
from .view import Mask, OperationView

SWAP_NAMES: Final = frozenset({"get-and-set", "getset", "swap", "exchange"})
"""The names of writes that return the previous value. Their results are never acknowledgements."""


_REPLACING_ACTIONS: Final = frozenset({"write", "put", "set"})

_IDS: Final = ("id", "value", "uid", "uuid")


def set_aside_results(view: OperationView, action: str, *, may_be_false: bool = False, remedy: str = OWN_MODEL) -> None:
    """Drop the results of an update whose model returns nothing. Those that are no acknowledgements are unchecked.

    Raises:
        Unclear: An ok operation returned false, and `may_be_false` is not set.
    """
    selected = view.has_action(action) & view.is_ok
    swaps = selected & view.had_action(
        *(name for name in view.recorded.columns.actions if plain_name(name) in SWAP_NAMES)
    )
    view.apply(unchecked("result", "the previous value is not checked", remedy), swaps, result=MISSING)
    selected &= ~swaps
    rows = selected & view.has_value(view.result) & (view.result != view.argument)
    if not rows.any():
        return
    echoes = _find_echoes(view, rows)
    rows &= ~echoes
    results = view.distinct(view.result[rows])
    if not may_be_false and (false := [code for code, each in results.items() if each is False]):
        example = view.example(rows & view.among(view.result, false))
        raise Unclear(f"{example} is ok but returned false; if it did not take effect, record it as a fail")
    is_constant = len(results) == 1 and bool((view.result[selected] == next(iter(results))).all())
    objects = rows & view.has_type(view.result, Map) & ~view.among(view.result, view.argument[view.has_action(action)])
    plain = [code for code, each in results.items() if _acknowledges(each, is_constant=is_constant)]
    acknowledged = rows & view.among(view.result, plain)
    if not is_constant and action in _REPLACING_ACTIONS:  # a word that is also written may be the previous value
        acknowledged &= ~view.among(view.result, view.argument[view.has_action(action)])
    others = rows & ~acknowledged & ~objects
    failures = others & view.among(view.result, (code for code, each in results.items() if may_mean_failure(each)))
    failures &= ~view.among(view.result, view.argument[view.has_action(action)])
    view.apply(ignored("result", "it repeats the request"), echoes, result=MISSING)
    view.apply(ignored("result", "it is an acknowledgement"), acknowledged | objects, result=MISSING)
    reason = "it is not a plain acknowledgement, and the model does not check it"
    view.apply(unchecked("result", reason, remedy), others & ~failures, result=MISSING)
    view.apply(unchecked("result", reason, remedy, is_ambiguous=True), failures, result=MISSING)
    account_for_fields(view, objects, "response", lambda recorded, _: leaves(recorded, lambda *_: False))


def _find_echoes(view: OperationView, rows: Mask) -> Mask:
    """Return the mask of the results that repeat the recorded argument, the key, or the key and the value."""
    if (view.result[rows] == view.key[rows]).all():
        return rows.copy()
    echoes: Mask = rows & (view.result == view.raw_argument)
    arrays = rows & ~echoes & view.has_type(view.result, tuple)
    keys, arguments, results = (view.values_at(codes, arrays) for codes in (view.key, view.argument, view.result))
    echoes[arrays] = [*map(same, zip(keys, arguments, strict=True), results)]
    return echoes


def _acknowledges(result: Value, *, is_constant: bool) -> bool:
    """Return whether a result only reports success. 0 and 1 do so if every operation returns the same one."""
    is_code = is_constant and type(result) is int and result in {0, 1}
    return is_code or is_plain_acknowledgement(result)


def is_plain_acknowledgement(result: Value) -> bool:
    """Return whether a result is empty, or reports success in any history."""
    return result in ("", ()) or is_success_status(result) or is_acknowledgement(result)


def may_be_refusal(result: Value) -> bool:
    """Return whether a result is false, names an error, or is a response with such a status. A number may be a count."""
    if not isinstance(result, Map):
        return result is False or (isinstance(result, str) and may_mean_failure(result))
    return any(
        (name in SUCCESS_WORDS and value is False)
        or (name in {"err", "error"} and bool(value) and not is_acknowledgement(value))
        or (name in {"status", "status_code", "code"} and bool(value) and may_mean_failure(value))
        for name, value in payload(result).items()
    )


def interpret_acknowledgements(view: OperationView, model: Model[Any]) -> None:
    """Interpret the results of the updates of a model whose requests need no interpretation."""
    for action, acknowledgement in acknowledgements(model).items():
        if acknowledgement is None:
            set_aside_results(view, action)
        else:
            interpret_success(view, action)


def interpret_success(view: OperationView, action: str) -> None:
    """Interpret the results of an update that may be refused: booleans stay, and the others are acknowledgements."""
    answered = view.has_action(action) & view.has_value(view.result) & ~view.has_type(view.result, bool)
    echoes = answered & ((view.result == view.argument) | (view.result == view.raw_argument))
    numbers = answered & view.has_type(view.result, int)
    if (numbers & ~echoes).any():  # then the 0 of remove(0) is a count like the others
        echoes &= ~numbers
    selected = answered & ~echoes
    results = view.distinct(view.result[selected])
    flags = {code: flag for code, each in results.items() if (flag := _took_effect(each)) is not None}
    flags |= {code: True for code, each in results.items() if is_success_status(each) or same(each, 1)}
    flags |= {code: False for code, each in results.items() if same(each, 0) and True in flags.values()}
    rows = selected & view.among(view.result, flags)
    view.apply(ignored("result", "it repeats the request"), echoes & (view.result != view.argument), result=MISSING)
    replace_by_flags(view, rows, flags)
    decision = unchecked("result", "it is neither success nor failure", "record true or false", is_ambiguous=True)
    view.apply(decision, selected & ~rows, result=MISSING)


def interpret_cas(view: OperationView) -> None:
    """Turn the result of every cas into a boolean. Many clients repeat the argument or record nothing on success."""
    selected = view.has_action(*CAS_ACTIONS) & view.is_ok & ~view.has_type(view.result, bool)
    if not selected.any():
        return
    is_echo = (view.result == view.raw_argument) | (view.result == view.argument)
    implicit = selected & (~view.has_value(view.result) | is_echo)
    explicit = selected & ~implicit
    results = view.distinct(view.result[explicit])
    flags = {code: flag for code, each in results.items() if (flag := _took_effect(each)) is not None}
    if (unclear := explicit & ~view.among(view.result, flags)).any():
        raise Unclear(f"it is unclear whether {view.example(unclear)} took effect; record true or false")
    replace_by_flags(view, explicit, flags)
    if any(each is True for each in view.distinct_results(*CAS_ACTIONS)):
        reason = "others report success, so null may mean that the value did not match"
        nulls = implicit & view.has_type(view.result, type(None))
        view.apply(unchecked("result", reason, "record true or false", is_ambiguous=True), nulls)
    decision = interpreted("result", "an ok without a result of its own is treated as true", "record true or false")
    view.apply(decision, implicit, result=view.column_of(implicit, [True]))


def replace_by_flags(view: OperationView, rows: Mask, flags: dict[int, bool]) -> None:
    """Replace the results in `rows` by the booleans that `flags` has for their codes."""
    if rows.any():
        decision = interpreted("result", "treated as success or failure", "record true or false")
        view.apply(decision, rows, result=view.translate(view.result, flags))
        account_for_fields(view, rows, "response", _fields_beside_flag)


def _fields_beside_flag(recorded: Value, _flag: Value) -> Iterator[Field]:
    return leaves(recorded, lambda name, _: name in SUCCESS_WORDS)


def _took_effect(recorded: Value) -> bool | None:
    """Interpret a result as success or failure, or return None if it is neither."""
    if isinstance(recorded, Map) and not is_acknowledgement(recorded):
        flags = [value for name, value in recorded.items() if name.lower() in SUCCESS_WORDS]
        recorded = flags[0] if len(flags) == 1 else None
    return recorded if isinstance(recorded, bool) else True if is_acknowledgement(recorded) else None


def unwrap_ids(view: OperationView) -> None:
    """Unwrap generated IDs from response messages, if every object is such a message."""
    rows = view.has_type(view.result, Map)
    messages = {code: payload(each) for code, each in view.distinct(view.result[rows]).items() if isinstance(each, Map)}
    ids = {code: field(fields, _IDS) if len(fields) == 1 else MISSING for code, fields in messages.items()}
    if ids and not any(isinstance(each, Missing) for each in ids.values()):
        decision = interpreted("result", "the ID is taken from an object", "to override, record the ID alone")
        view.apply(decision, rows, result=view.translate(view.result, ids))
        account_for_fields(view, rows, "response", envelope_fields)
