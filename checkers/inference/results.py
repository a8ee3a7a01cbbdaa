"""Normalization of results that are recorded in another form than the models expect."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import numpy as np

from ...histories.columnar.columns import ABSENT
from ...histories.event import Missing
from ...histories.values import Map, Value
from .grammar import CAS_ACTIONS, KEY, KEY_ONLY_ACTIONS, SET_ACTIONS, VALUE_ACTIONS, extract_value, field, payload
from .revision import Codes, Mask, Revision, Unclear

_SUCCESS: Final = frozenset({"ok", "success", "succeeded", "swapped", "done", "stored"})
"""Values and field names by which clients report success."""

_ABSENT_PLACEHOLDERS: Final = frozenset({"(nil)", "nil", "null", "none", "empty", "not found", "not_found", "notfound"})
"""Values that mean absence, unless the history also writes them."""

_IDS: Final = ("id", "value", "uid", "uuid")

_ACKNOWLEDGED: Final = VALUE_ACTIONS | {"delete"}


def drop_acknowledgements(revision: Revision) -> Iterator[str]:
    """Drop the results of updates, which are acknowledgements and not observations."""
    for action in sorted(revision.actions & _ACKNOWLEDGED):
        selected = revision.has_action(action) & revision.is_ok
        has_result = selected & revision.has_value(revision.result) & (revision.result != revision.argument)
        results = dict(revision.distinct(revision.result[has_result]))
        returned_false = has_result & np.isin(
            revision.result, [code for code, value in results.items() if value is False]
        )
        if returned_false.any() and action not in {"add", "delete"}:
            raise Unclear(
                f"{revision.example(returned_false)} is ok but returned false; if it did not take effect, record it as a fail"
            )
        revision.result = np.where(has_result, np.int32(ABSENT), revision.result)
        unusual = has_result & (revision.raw_result != revision.raw_argument)
        if not all(is_acknowledgement(value) for _, value in revision.distinct(revision.raw_result[unusual])):
            yield f"the result of {action} is treated as an acknowledgement, as in {revision.example(unusual)}"


def normalize_cas(revision: Revision) -> Iterable[str]:
    """Normalize the result of every cas to a boolean. Many clients repeat the argument or record nothing on success."""
    selected = revision.has_action(*CAS_ACTIONS) & revision.is_ok
    if not selected.any():
        return ()
    implicit_success = selected & (~revision.has_value(revision.result) | (revision.result == revision.raw_argument))
    results = revision.distinct(revision.result[selected & ~implicit_success])
    normalized = {code: _took_effect(value) for code, value in results}
    unclear = (
        selected
        & ~implicit_success
        & np.isin(revision.result, [code for code, each in normalized.items() if each is None])
    )
    if unclear.any():
        raise Unclear(f"it is unclear whether {revision.example(unclear)} took effect; record true or false")
    result = revision.substitute(revision.result, selected & ~implicit_success, revision.result, normalized)
    successes = {code: True for code, _ in revision.distinct(revision.raw_argument[implicit_success])}
    revision.result = revision.substitute(result, implicit_success, revision.raw_argument, successes)
    return ()


def unwrap_reads(revision: Revision) -> Iterator[str]:
    """Unwrap read results from key-value pairs and objects, unless the history also writes such values."""
    selected = revision.has_action(*KEY_ONLY_ACTIONS) & revision.has_value(revision.result)
    writes = revision.has_action(*VALUE_ACTIONS, *CAS_ACTIONS)
    results = revision.distinct(revision.result[selected])
    placeholders = {
        code: None for code, value in results if isinstance(value, str) and value.lower() in _ABSENT_PLACEHOLDERS
    }
    if placeholders and not np.isin([*placeholders], revision.argument[writes]).any():
        yield f"a placeholder is treated as an absent value, as in {revision.example(_rows_with_codes(selected, revision.result, placeholders))}"
        revision.result = revision.substitute(revision.result, selected, revision.result, placeholders)
    containers = [(code, value) for code, value in results if isinstance(value, tuple | Map)]
    if not containers or np.isin([code for code, _ in containers], revision.argument[writes]).any():
        return
    if revision.has_keys:
        arrays = [(code, value) for code, value in containers if isinstance(value, tuple)]
        if arrays and all(len(value) == 2 for _, value in arrays):
            _unwrap_keyed_results(revision, selected, {code: (value[0], value[1]) for code, value in arrays})
        keyed_fields = {
            code: next(iter(value.items())) for code, value in containers if isinstance(value, Map) and len(value) == 1
        }
        if keyed_fields and _unwrap_keyed_results(revision, selected, keyed_fields):
            yield f"read results are taken from a field named after the key, as in {revision.example(_rows_with_codes(selected, revision.raw_result, keyed_fields))}"
            containers = [(code, value) for code, value in containers if code not in keyed_fields]
    is_set = not revision.actions.isdisjoint(SET_ACTIONS)
    objects = {
        code: extract_value(value)
        for code, value in containers
        if isinstance(value, Map) or (_is_row(value) and not is_set)
    }
    if any(isinstance(value, Map) for _, value in revision.distinct(revision.argument[writes])):
        return
    normalized = {code: value for code, value in objects.items() if not isinstance(value, Missing)}
    if normalized:
        rows = _rows_with_codes(selected, revision.result, normalized)
        revision.result = revision.substitute(revision.result, selected, revision.result, normalized)
        yield f"read results are taken from objects, as in {revision.example(rows)}"


def unwrap_ids(revision: Revision) -> Iterator[str]:
    """Unwrap generated IDs from response messages."""
    selected = revision.is_ok & revision.has_value(revision.result)
    messages = {
        code: payload(value) for code, value in revision.distinct(revision.result[selected]) if isinstance(value, Map)
    }
    normalized = {code: field(fields, _IDS) for code, fields in messages.items() if len(fields) == 1}
    if normalized and not any(isinstance(value, Missing) for value in normalized.values()):
        revision.result = revision.substitute(revision.result, selected, revision.result, normalized)
        yield f"identifiers are taken from objects, as in {revision.example(_rows_with_codes(selected, revision.raw_result, normalized))}"


def _is_row(recorded: Value) -> bool:
    """Return whether the value is an array with one object, as a single-row query returns."""
    return isinstance(recorded, tuple) and len(recorded) == 1 and isinstance(recorded[0], Map)


def _unwrap_keyed_results(revision: Revision, selected: Mask, parts: Mapping[int, tuple[Value, Value]]) -> bool:
    """Unwrap results that include a key, if every such key is the requested one. Return whether that was so."""
    keys = revision.substitute(revision.key, selected, revision.result, {code: key for code, (key, _) in parts.items()})
    if not np.array_equal(keys, revision.key):
        return False
    normalized = {code: value for code, (_, value) in parts.items()}
    revision.result = revision.substitute(revision.result, selected, revision.result, normalized)
    return True


def _rows_with_codes(selected: Mask, codes: Codes, wanted: Iterable[int]) -> Mask:
    return selected & np.isin(codes, [*wanted])


def is_acknowledgement(value: Value) -> bool:
    """Return whether the value only reports success."""
    if isinstance(value, Map):
        kind = value.get("type")
        return isinstance(kind, str) and kind.endswith("_ok") and not payload(value).keys() - {*KEY}
    return value is True or (isinstance(value, str) and value.lower() in _SUCCESS)


def _took_effect(recorded: Value) -> bool | None:
    """Interpret the result of a cas as success or failure, or return None if it is neither."""
    if isinstance(recorded, Map) and not is_acknowledgement(recorded):
        flags = [value for name, value in recorded.items() if name.lower() in _SUCCESS]
        recorded = flags[0] if len(flags) == 1 else None
    return recorded if isinstance(recorded, bool) else True if is_acknowledgement(recorded) else None
