"""Interpretation of requests: keys inside arguments, values that only completions have, and arguments of reads."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Final

import numpy as np

from ...histories.columnar.columns import ABSENT
from ...histories.event import MISSING, Kind
from ...histories.field_names import VALUE_AS_RESULT
from ...histories.values import Map, Value, same
from .decisions import Decision, Unclear, ignored, interpreted, unchecked
from .fields import Field, account_for_fields, leaves, other_fields
from .grammar import (
    KEY,
    KEY_ONLY_ACTIONS,
    READ_ACTIONS,
    VALUE,
    VALUE_ACTIONS,
    Request,
    is_acknowledgement,
    is_empty,
    payload,
    split_key,
)
from .view import Mask, OperationView

_OPTIONAL_VALUE_ACTIONS: Final = frozenset({"add"})
"""The actions whose value is optional: `add` without a value increments a counter by 1."""

KEY_FROM_ARGUMENT: Final = interpreted("key", "taken from the argument", 'to override, record keys in a "key" field')


def envelope_fields(recorded: Value, _extracted: Value) -> Iterator[Field]:
    """Yield the fields of a message of which the whole payload was used."""
    if isinstance(recorded, Map):
        used = payload(recorded)
        yield from leaves(Map({name: each for name, each in recorded.items() if name.lower() not in used}), _is_unused)


def _is_unused(_name: str, _value: Value) -> bool:
    return False


def drop_empty_arguments(view: OperationView) -> None:
    """Drop the empty arguments of reads and deletes: `[]`, `{}`, and objects that have only envelope fields."""
    selected = view.has_action(*KEY_ONLY_ACTIONS) & view.has_type(view.argument, tuple, Map)
    empty = [
        code
        for code, recorded in view.distinct(view.argument[selected]).items()
        if not (payload(recorded) if isinstance(recorded, Map) else recorded)
    ]
    rows = selected & view.among(view.argument, empty)
    view.apply(ignored("argument", "it is empty"), rows, argument=MISSING)
    account_for_fields(view, rows, "request", envelope_fields)


def extract_keys(view: OperationView) -> None:
    """Move keys out of the arguments of operations that have none, unless reads merely repeat their results there."""
    keyless = view.key == ABSENT
    keyless_reads = view.has_action(*KEY_ONLY_ACTIONS) & keyless
    reads = keyless_reads & view.has_value(view.argument)
    if not reads.any():
        if not keyless_reads.any() and keyless.any() and not keyless.all():
            _extract_remaining_keys(view, keyless, _known_keys(view, reads))
        return
    requests = _parse_requests(view, keyless, _known_keys(view, reads))
    still_keyless = keyless.copy()
    for action, parsed in requests.items():
        still_keyless &= ~(view.has_action(action) & view.among(view.argument, parsed))
    completed = reads & view.is_ok
    echoes_results = np.array_equal(view.raw_argument[completed], view.raw_result[completed])
    if echoes_results and (still_keyless.any() or view.actions <= KEY_ONLY_ACTIONS):
        view.apply(ignored("argument", "it repeats the result"), reads & ~view.has_action("delete"), argument=MISSING)
        return
    multi_key_reads = still_keyless & reads & view.among(view.argument, _multi_key_codes(view, reads))
    if multi_key_reads.any():
        raise Unclear(
            f"{view.example(multi_key_reads)} reads several keys. If it reads them atomically, record "
            'transactions, such as [["r","a",1],["r","b",2]]; if not, record a read for each key'
        )
    if still_keyless.any():
        raise Unclear(
            f"{view.example(reads)} seems to name a key, but {view.example(still_keyless)} does not. "
            'Give each operation its key in a "key" field'
        )
    _move_keys(view, keyless, requests)


def _parse_requests(view: OperationView, rows: Mask, keys: Collection[Value]) -> dict[str, dict[int, Request]]:
    """Return, by action and code, the key and the value of each argument that has both."""
    return {
        action: {
            code: request
            for code, recorded in view.distinct(view.argument[rows & view.has_action(action)]).items()
            if (request := split_key(action, recorded, keys)) is not None
        }
        for action in sorted(view.actions)
    }


def _move_keys(view: OperationView, keyless: Mask, requests: Mapping[str, Mapping[int, Request]]) -> None:
    for action, parsed in requests.items():
        rows = keyless & view.has_action(action) & view.among(view.argument, parsed)
        keys = view.translate(view.argument, {code: key for code, (key, _) in parsed.items()})
        arguments = view.translate(view.argument, {code: value for code, (_, value) in parsed.items()})
        view.apply(KEY_FROM_ARGUMENT, rows, key=keys, argument=arguments)
        has_payload = [code for code, each in view.distinct(view.raw_argument[rows]).items() if _is_message(each)]
        unused = _fields_beside_entry if action in VALUE_ACTIONS else envelope_fields
        account_for_fields(view, rows & view.among(view.raw_argument, has_payload), "request", unused)


def _fields_beside_entry(recorded: Value, _value: Value) -> Iterator[Field]:
    return other_fields(recorded, KEY, VALUE)


def _is_message(recorded: Value) -> bool:
    """Return whether an argument with a key can have an envelope, unlike `{"type": 3}` for the key `type`."""
    return isinstance(recorded, Map) and len(recorded) > 1


def _multi_key_codes(view: OperationView, reads: Mask) -> Iterator[int]:
    """Yield the codes of the read arguments that name several keys."""
    for code, recorded in view.distinct(view.argument[reads]).items():
        if isinstance(recorded, tuple) and len(recorded) > 1 and all(isinstance(key, str) for key in recorded):
            yield code


def _known_keys(view: OperationView, reads: Mask) -> frozenset[Value]:
    """Return the keys that appear in these reads or in key fields."""
    parts = [split_key("read", recorded) for recorded in view.distinct(view.argument[reads]).values()]
    fields: list[Value] = [key for key in view.distinct(view.key).values() if key is not None]
    return frozenset((*fields, *(part[0] for part in parts if part is not None)))


def _extract_remaining_keys(view: OperationView, keyless: Mask, keys: Collection[Value]) -> None:
    """If all reads and only some updates have a key field, extract the same keys from the other updates."""
    requests = {
        action: {code: request for code, request in parsed.items() if request[0] in keys}
        for action, parsed in _parse_requests(view, keyless, keys).items()
    }
    _move_keys(view, keyless, requests)


def take_values_from_completions(view: OperationView) -> None:
    """Take written values from the completions if no invocation has one."""
    is_set = tuple in view.results("read")
    for action in sorted(view.actions & (VALUE_ACTIONS if is_set else VALUE_ACTIONS - _OPTIONAL_VALUE_ACTIONS)):
        selected = view.has_action(action)
        if view.has_value(view.argument[selected]).any():
            continue
        rows = selected & view.has_value(view.raw_result) & (view.raw_result != view.raw_argument)
        if all(map(is_acknowledgement, view.distinct(view.raw_result[rows]).values())):
            continue
        if (unknown := selected & ~rows & view.has_outcome(Kind.INFO)).any():
            raise Unclear(
                f"the value of {view.example(unknown)} is unknown: it is pending, and only completions have values. "
                "Record the value with the invocation, too"
            )
        names_key = view.has_value(view.raw_argument[rows]).tolist()
        recorded = zip(view.values_at(view.raw_result, rows), view.values_at(view.key, rows), names_key, strict=True)
        values = [_without_key(action, value, key) if is_keyed else value for value, key, is_keyed in recorded]
        decision = interpreted("argument", "taken from the completion", "to override, record it with the invocation")
        view.apply(decision, rows, argument=view.column_of(rows, values), result=MISSING)


def _without_key(action: str, recorded: Value, key: Value) -> Value:
    match split_key(action, recorded):
        case (found, value) if same(found, key) and value is not MISSING:
            return value  # type: ignore[return-value]  # it is not MISSING
    return recorded


def account_for_read_arguments(view: OperationView) -> None:
    """Account for the arguments that reads still have. The models do not look at them."""
    rows = view.has_action(*READ_ACTIONS, "exists") & view.is_ok & view.has_value(view.argument)
    if not rows.any():
        return
    empty = view.among(
        view.argument, (code for code, each in view.distinct(view.argument[rows]).items() if is_empty(each))
    )
    is_redundant = (
        empty | (view.argument == view.key) | (view.argument == view.result) | (view.argument == view.raw_result)
    )
    for index in np.flatnonzero(rows & ~is_redundant & view.has_type(view.argument, tuple, Map)).tolist():
        request = split_key("read", view.values[view.argument[index]])
        is_redundant[index] = request is not None and same(request[0], view.values[view.key[index]])
    view.apply(ignored("argument", "it is empty, or repeats the key or the result"), rows & is_redundant)
    reason, remedy = "the model's reads take no argument", "record a read with its key alone"
    view.apply(unchecked("argument", reason, remedy, is_ambiguous=True), rows & ~is_redundant)


def restore_read_offsets(view: OperationView) -> None:
    """Take the only cell of a log's read in a table as its offset, and not as its result: the read found nothing."""
    if any(entry.name == VALUE_AS_RESULT for entry in view.recorded.coverage):
        rows = view.has_action("read") & view.is_ok & ~view.has_value(view.argument)
        decision = Decision("value", VALUE_AS_RESULT, "interpreted", "read as its offset in the log", "")
        view.apply(decision, rows, argument=view.result, result=view.column_of(rows, [None]))
