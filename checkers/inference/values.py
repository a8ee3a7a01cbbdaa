"""Interpretation of values: unwrapping them from objects and arrays, and placeholders for an absent value.

With a named model, renaming values must not change the verdict, unless an unwritten result looks like a wrapped value.

See docs/reference/check-inference.md.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

import numpy as np
from msgspec.structs import replace

from ...histories.event import MISSING, Missing
from ...histories.values import Map, Value, identity, same
from ...specs.model import Model
from ...specs.objects.counter import Counter
from .decisions import NAME_THE_MODEL, SAME_FORM, Decision, Unclear, interpreted, quote
from .fields import Field, account_for_fields, leaves
from .grammar import CAS_ACTIONS, READ_ACTIONS, RESULT_FIELDS, VALUE_ACTIONS, extract_value, unwrap_argument
from .requests import envelope_fields
from .stored import StoredValues, cas_values, collection_reads, kind_of, observed_values, shape_of
from .view import NOTHING, Mask, OperationView

_ABSENT_PLACEHOLDERS: Final = frozenset({"(nil)", "nil", "null", "none", "empty", "not found", "not_found", "notfound"})
"""Values that mean absence, unless the history also stores them."""
_CELL_ACTIONS: Final = frozenset({"read", "get", "write", "put", "cas", "append", "delete"})


def interpret_values(view: OperationView, model: Model[Any] | None) -> None:
    """Bring written and read values into the same form. `model` is the model that the user named, if any.

    Raises:
        Unclear: The model is named, and some reads seem to return values while others wrap them.
    """
    collections = collection_reads(view)
    _unwrap_cas_arguments(view)
    _unwrap_collections(view, model, view.has_action(*collections))
    _unwrap_writes(view, model)
    _unwrap_reads(view, model, view.has_action(*READ_ACTIONS - collections) & ~_reads_whole_map(view))
    _interpret_placeholders(view, model)
    if model is None and isinstance(view.header.initial, Missing) and view.actions <= _CELL_ACTIONS:
        _start_with_empty_string(view)


def _reads_whole_map(view: OperationView) -> Mask:
    """Return the operations that have no key and return an object, if every write has a key."""
    write_keys = view.key[view.has_action(*VALUE_ACTIONS)]
    has_keys = len(write_keys) > 0 and bool(view.has_value(write_keys).all())
    return ~view.has_value(view.key) & view.has_type(view.result, Map) & has_keys


# --- writes


def _unwrap_cas_arguments(view: OperationView) -> None:
    """Turn `{"old": 1, "new": 2}` into `[1, 2]`. The argument of a cas is a pair, so an object cannot be a value."""
    selected = view.has_action(*CAS_ACTIONS) & view.has_type(view.argument, Map)
    recorded = view.distinct(view.argument[selected])
    pairs = {code: pair for code, each in recorded.items() if (pair := unwrap_argument("cas", each)) is not each}
    _replace_arguments(view, selected, pairs, "the old and the new value are taken from an object", "")


def _unwrap_writes(view: OperationView, model: Model[Any] | None) -> None:
    """Unwrap `write({"value": 3})` and `write([3])`, unless the objects or arrays are themselves the values."""
    if view.arguments(*VALUE_ACTIONS).isdisjoint({Map, tuple}):
        return
    wrappers = {action: _find_wrappers(view, action) for action in sorted(view.actions & VALUE_ACTIONS)}
    unwrapped = {code: value for each in wrappers.values() for code, value in each.items()}
    if unwrapped and _are_wrappers(view, model, unwrapped):
        for action, values in wrappers.items():
            reason, remedy = "the value is taken from an object or array", SAME_FORM if model else NAME_THE_MODEL
            _replace_arguments(view, view.has_action(action), values, reason, remedy)


def _find_wrappers(view: OperationView, action: str) -> Mapping[int, Value]:
    """Return the content of each argument by code, if all are arrays of one value, or if all objects wrap one."""
    arguments = view.distinct(view.argument[view.has_action(action) & view.has_value(view.argument)])
    singles = {code: each[0] for code, each in arguments.items() if isinstance(each, tuple) and len(each) == 1}
    if len(singles) == len(arguments):
        return singles
    objects = {code: unwrap_argument(action, each) for code, each in arguments.items() if isinstance(each, Map)}
    return {} if any(each is arguments[code] for code, each in objects.items()) else objects


def _are_wrappers(view: OperationView, model: Model[Any] | None, unwrapped: Mapping[int, Value]) -> bool:
    """Return whether the arguments with these codes wrap the values, judging by what the other operations observe."""
    stored, observed = StoredValues(view, model), [*observed_values(view)]
    wrappers = [view.values[code] for code in unwrapped]
    shapes = {*map(shape_of, wrappers)}
    if any(shape_of(each) in shapes for each in stored.others):
        return False
    written = {*map(identity, stored.written)}
    unexplained = [each for each in observed if identity(each) not in written]
    is_shape_observed = any(shape_of(each) in shapes for each in observed)
    if model is None:
        is_uniform = len(wrappers) == sum(each is not None for each in stored.written)
        if is_shape_observed and not (unexplained and is_uniform and isinstance(wrappers[0], Map)):
            return False
        return isinstance(wrappers[0], Map) or not any(isinstance(each, tuple) for each in observed)
    contents = {identity(value): view.values[code] for code, value in unwrapped.items()}
    is_any_literal = len(unexplained) < len(observed)
    if not is_any_literal and not is_shape_observed:
        is_compared = any(identity(each) in contents for each in cas_values(view))
        return bool(observed) or is_compared or isinstance(model, Counter)
    for each in unexplained:
        content = extract_value(each) if isinstance(each, Map) and not is_any_literal else each
        if identity(content) in contents and each not in stored:
            raise Unclear(
                f"{quote(each)} was read and {quote(contents[identity(content)])} was written: they may be two values, "
                f"or one in two forms; {SAME_FORM}"
            )
    return False


def _replace_arguments(view: OperationView, rows: Mask, values: Mapping[int, Value], reason: str, remedy: str) -> None:
    if values:
        rows = rows & view.among(view.argument, values)
        is_message = view.argument == view.raw_argument
        view.apply(interpreted("argument", reason, remedy), rows, argument=view.translate(view.argument, values))
        account_for_fields(view, rows & is_message, "request", envelope_fields)


# --- reads


def _unwrap_collections(view: OperationView, model: Model[Any] | None, reads: Mask) -> None:
    """Unwrap `{"values": [1, 2]}` and `["key", [1, 2]]`. A collection is an array, so an object cannot be one."""
    objects = reads & view.has_type(view.result, Map)
    _replace_results(view, objects, _open_envelopes(view, objects), "")
    arrays = reads & view.has_type(view.result, tuple)
    if not arrays.any() or not view.has_value(view.key[arrays]).all():
        return
    pairs = view.values_at(view.result, arrays)
    keys = view.values_at(view.key, arrays)
    if not all(map(_is_keyed_pair, pairs, keys)):
        return
    stored, contents = StoredValues(view, model), _open_envelopes(view, arrays)
    are_collections = "an array" not in stored.kinds and all(isinstance(each, tuple | None) for each in contents)
    may_be_plain = model is None or "contains" not in model.actions
    if are_collections or (may_be_plain and not any(key in stored for key in keys)):
        _replace_results(view, arrays, contents, SAME_FORM)


def _unwrap_reads(view: OperationView, model: Model[Any] | None, reads: Mask) -> None:
    """Unwrap the results that are objects or arrays, and whose shape no stored value has."""
    containers = reads & view.has_type(view.result, Map, tuple)
    if not containers.any():
        return
    stored, results = StoredValues(view, model), view.distinct(view.result[reads & view.has_value(view.result)])
    foreign = [code for code, each in results.items() if isinstance(each, Map | tuple) and _is_foreign(each, stored)]
    rows = containers & view.among(view.result, foreign)
    contents = _open_envelopes(view, rows)
    opened = [each for each in contents if not isinstance(each, Missing)]
    arrays = (
        each
        for each, content in zip(view.values_at(view.result, rows), contents, strict=True)
        if isinstance(each, tuple) and isinstance(content, Missing)
    )
    if model is None and any(each and all(part in stored for part in each) for each in arrays):
        return  # these are siblings, so an array that starts with the key is no pair of key and value
    if model is not None and any(each in stored for each in results.values()):
        _reject_mixed_forms(view, rows, contents, stored)
    elif model is not None and opened and len(opened) < len(contents):
        closed = view.among(view.result, view.result[rows][[isinstance(each, Missing) for each in contents]])
        raise Unclear(f"it is unclear which value {view.example(rows & closed)} returned; {SAME_FORM}")
    elif "an object" not in stored.kinds or not any(each is not None and _is_foreign(each, stored) for each in opened):
        _replace_results(view, rows, contents, SAME_FORM if model else NAME_THE_MODEL)


def _is_foreign(value: Value, stored: StoredValues) -> bool:
    return shape_of(value) not in stored.shapes


def _reject_mixed_forms(view: OperationView, rows: Mask, contents: list[Value | Missing], stored: StoredValues) -> None:
    """Raise `Unclear` if a result looks like a response: it is empty, reports an error, or contains a stored value."""
    for index, result, content in zip(np.flatnonzero(rows), view.values_at(view.result, rows), contents, strict=True):
        parts = [*result.values()] if isinstance(result, Map) else result if isinstance(result, tuple) else ()
        parts = parts if isinstance(content, Missing) else (content,)
        has_status = isinstance(result, Map) and any(name.lower() in {"error", "err", "status"} for name in result)
        if not result or content is None or has_status or any(each in stored for each in parts):
            raise Unclear(
                f"{view.example(np.arange(len(rows)) == index)} returned {kind_of(result)} unlike any that was "
                f"written, but other reads return written values; {SAME_FORM}, with null for an absent value"
            )


def _open_envelopes(view: OperationView, rows: Mask) -> list[Value | Missing]:
    """Return the value inside each selected result, or MISSING if it has none or several."""
    results = view.values_at(view.result, rows)
    has_rows = any(map(_is_row, results))
    return [
        None if has_rows and result == () else _open_envelope(result, key)
        for result, key in zip(results, view.values_at(view.key, rows), strict=True)
    ]


def _open_envelope(result: Value, key: Value) -> Value | Missing:
    if isinstance(result, Map):
        return result[key] if len(result) == 1 and isinstance(key, str) and key in result else extract_value(result)
    if isinstance(result, tuple) and _is_keyed_pair(result, key):
        return result[1]
    return extract_value(result) if _is_row(result) else MISSING


def _is_keyed_pair(result: Value, key: Value) -> bool:
    return isinstance(result, tuple) and len(result) == 2 and key is not None and same(result[0], key)


def _is_row(recorded: Value) -> bool:
    """Return whether the value is an array with one object, as a single-row query returns."""
    return isinstance(recorded, tuple) and len(recorded) == 1 and isinstance(recorded[0], Map)


def _replace_results(view: OperationView, rows: Mask, contents: list[Value | Missing], remedy: str) -> None:
    """Replace the results in `rows` by their contents, except where those are MISSING."""
    opened = rows.copy()
    opened[rows] = [not isinstance(each, Missing) for each in contents]
    if opened.any():
        decision = interpreted("result", "the value is taken from an object or array", remedy)
        view.apply(decision, opened, result=view.column_of(rows, contents))
        account_for_fields(view, opened, "response", _fields_beside)


def _fields_beside(recorded: Value, extracted: Value) -> Iterator[Field]:
    """Yield the fields of a response other than the one that holds the extracted value."""
    if isinstance(recorded, Map) and len(recorded) == 1 and same(next(iter(recorded.values())), extracted):
        return
    if isinstance(recorded, Map) or _is_row(recorded):
        yield from leaves(recorded, lambda name, value: name in RESULT_FIELDS and (not value or same(value, extracted)))


def _start_with_empty_string(view: OperationView) -> None:
    """Let a missing key read as `""`, as in Go, if reads return that and none shows absence by null."""
    types = view.results("read", "get")
    if str not in types or not types.isdisjoint({type(None), tuple}) or "" not in view.distinct_results("read", "get"):
        return
    written = [*view.distinct_arguments("write", "put", "append"), *cas_values(view)]
    tests_absence = None in cas_values(view) or not view.results("delete") <= NOTHING
    if not written or ("" in written and tests_absence):  # a stored "" must then differ from an absent key
        return
    note = 'a key that was never written or was deleted is taken to read as ""'
    decision = Decision("initial", '""', "interpreted", note, "to override, pass --initial null")
    view.apply(decision, view.has_action("read", "get"), header=replace(view.header, initial=""))
    view.notes.append(f"{note}; {decision.remedy}")


def _interpret_placeholders(view: OperationView, model: Model[Any] | None) -> None:
    """Treat a result such as `"nil"` as null, if the model is not named and the history cannot have stored it."""
    if str not in view.results(*READ_ACTIONS):
        return
    reads = view.has_action(*READ_ACTIONS) & view.has_type(view.result, str)
    reads &= ~view.among(view.result, view.argument[view.has_action(*VALUE_ACTIONS)])
    length_max = max(map(len, _ABSENT_PLACEHOLDERS))
    found = {
        code: each
        for code, each in view.distinct(view.result[reads]).items()
        if isinstance(each, str) and len(each) <= length_max and each.lower() in _ABSENT_PLACEHOLDERS
    }
    if not found:
        return
    stored = StoredValues(view, model)
    suffixes = tuple(each for each in view.distinct_arguments("append") if isinstance(each, str) and each)
    found = {code: each for code, each in found.items() if each not in stored and not each.endswith(suffixes)}
    if not found:
        return
    rows, word = reads & view.among(view.result, found), quote(next(iter(found.values())))
    if model is not None:
        view.notes.append(f"{word} is a value, because the model is named; if it means absent, record null instead")
        return
    view.notes.append(f"a read of {word} is treated as a read of an absent value; {NAME_THE_MODEL}")
    decision = interpreted("result", "a placeholder is treated as an absent value", NAME_THE_MODEL)
    view.apply(decision, rows, result=view.column_of(rows, [None]))
