"""Normalization of requests that are recorded in another form than the models expect.

Each interpretation produces a note, and an ambiguous request raises `Unclear`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

import numpy as np

from ...histories.columnar.columns import ABSENT
from ...histories.history import History
from ...histories.values import Map, Value
from .banks import ACTIONS as BANK_ACTIONS
from .banks import normalize_bank
from .grammar import KEY_ONLY_ACTIONS, REQUEST_ACTIONS, VALUE_ACTIONS, payload, split_key, unwrap_argument
from .results import drop_acknowledgements, is_acknowledgement, normalize_cas, unwrap_ids, unwrap_reads
from .revision import Mask, Revision, Unclear

_OPTIONAL_VALUE_ACTIONS: Final = frozenset({"add"})
"""The actions whose value is optional: `add` without a value increments a counter by 1."""


class NormalizationResult(NamedTuple):
    """A normalized history with notes, or the original history with the ambiguity that prevents normalization."""

    history: History
    notes: tuple[str, ...] = ()
    problem: str = ""


def normalize(history: History) -> NormalizationResult:
    """Move the keys, arguments and results of reads and updates to where the models expect them.

    Raises:
        MalformedHistory: The history is malformed.
    """
    revision = Revision(history)
    if not revision.actions:
        return NormalizationResult(history)
    steps = next((steps for actions, steps in _STEPS if revision.actions <= actions), ())
    try:
        notes = [note for step in steps for note in step(revision)]
    except Unclear as unclear:
        return NormalizationResult(history, problem=str(unclear))
    return NormalizationResult(revision.history(), tuple(notes))


def _drop_empty_arguments(revision: Revision) -> Iterable[str]:
    """Drop empty arguments: `[]`, `{}`, and objects that have only envelope fields."""
    selected = revision.has_action(*KEY_ONLY_ACTIONS) & revision.has_value(revision.argument)
    for code, recorded in revision.distinct(revision.argument[selected]):
        if recorded == () or (isinstance(recorded, Map) and not payload(recorded)):
            revision.argument = np.where(selected & (revision.argument == code), np.int32(ABSENT), revision.argument)
    return ()


def _extract_keys(revision: Revision) -> Iterator[str]:
    """Move keys out of the arguments of operations that have none, unless reads merely repeat their results there."""
    keyless = revision.key == ABSENT
    reads = revision.has_action(*KEY_ONLY_ACTIONS) & revision.has_value(revision.argument) & keyless
    known_keys = _known_keys(revision, reads)
    if not reads.any():
        yield from _extract_remaining_keys(revision, keyless, known_keys)
        return
    keys, arguments = revision.key, revision.argument
    for action in sorted(revision.actions):
        selected = revision.has_action(action) & keyless
        parts = {
            code: split_key(action, recorded, known_keys)
            for code, recorded in revision.distinct(revision.argument[selected])
        }
        parsed = {code: part for code, part in parts.items() if part is not None}
        keys = revision.substitute(keys, selected, revision.argument, {code: key for code, (key, _) in parsed.items()})
        arguments = revision.substitute(
            arguments, selected, revision.argument, {code: recorded for code, (_, recorded) in parsed.items()}
        )
    still_keyless = keys == ABSENT
    completed = reads & revision.is_ok
    echoes_results = np.array_equal(revision.raw_argument[completed], revision.raw_result[completed])
    if echoes_results and (still_keyless.any() or revision.actions <= KEY_ONLY_ACTIONS):
        revision.argument = np.where(reads, np.int32(ABSENT), revision.argument)
        return
    multi_key_reads = still_keyless & reads & np.isin(revision.argument, [*_multi_key_codes(revision, reads)])
    if multi_key_reads.any():
        raise Unclear(
            f"{revision.example(multi_key_reads)} reads several keys. If it reads them atomically, record "
            'transactions, such as [["r","a",1],["r","b",2]]; if not, record a read for each key'
        )
    if still_keyless.any():
        raise Unclear(
            f"{revision.example(reads)} seems to name a key, but {revision.example(still_keyless)} does not. "
            'Give each operation its key in a "key" field'
        )
    revision.key, revision.argument, revision.has_keys = keys, arguments, True
    yield f"keys are taken from arguments, as in {revision.example(reads)}"


def _multi_key_codes(revision: Revision, reads: Mask) -> Iterator[int]:
    """Yield the codes of the read arguments that name several keys."""
    for code, recorded in revision.distinct(revision.argument[reads]):
        if isinstance(recorded, tuple) and len(recorded) > 1 and all(isinstance(key, str) for key in recorded):
            yield code


def _known_keys(revision: Revision, reads: Mask) -> frozenset[Value]:
    """Return the keys that appear in these reads or in key fields."""
    parts = [split_key("read", recorded) for _, recorded in revision.distinct(revision.argument[reads])]
    fields: list[Value] = [key for _, key in revision.distinct(revision.key) if key is not None]
    return frozenset((*fields, *(part[0] for part in parts if part is not None)))


def _extract_remaining_keys(revision: Revision, keyless: Mask, known_keys: Collection[Value]) -> Iterator[str]:
    """If only some operations have a key field, extract the same keys from the arguments of the other updates."""
    if not known_keys or not keyless.any():
        return
    for action in sorted(revision.actions - KEY_ONLY_ACTIONS):
        selected = keyless & revision.has_action(action)
        parts = {
            code: split_key(action, recorded, known_keys)
            for code, recorded in revision.distinct(revision.argument[selected])
        }
        parsed = {code: part for code, part in parts.items() if part is not None and part[0] in known_keys}
        if parsed:
            rows = selected & np.isin(revision.argument, [*parsed])
            arguments = revision.argument
            revision.key = revision.substitute(
                revision.key, rows, arguments, {code: part[0] for code, part in parsed.items()}
            )
            normalized = {code: part[1] for code, part in parsed.items()}
            revision.argument, revision.has_keys = revision.substitute(arguments, rows, arguments, normalized), True
            yield f"keys are taken from arguments, as in {revision.example(rows)}"


def _unwrap_objects(revision: Revision) -> Iterator[str]:
    """Unwrap values from request objects without a key, if every written object is such a wrapper."""
    for action in sorted(revision.actions - KEY_ONLY_ACTIONS):
        selected = revision.has_action(action)
        objects = [
            (code, each) for code, each in revision.distinct(revision.argument[selected]) if isinstance(each, Map)
        ]
        normalized = {
            code: unwrapped for code, each in objects if (unwrapped := unwrap_argument(action, each)) is not each
        }
        if normalized and len(normalized) == len(objects):
            rows = selected & np.isin(revision.argument, [*normalized])
            revision.argument = revision.substitute(revision.argument, selected, revision.argument, normalized)
            yield f"values are taken from objects, as in {revision.example(rows)}"


def _unwrap_arrays(revision: Revision) -> Iterator[str]:
    """Unwrap values from argument lists, as in `write([3])`, unless reads also return arrays."""
    selected = revision.has_action(*VALUE_ACTIONS)
    arguments = revision.distinct(revision.argument[selected & revision.has_value(revision.argument)])
    if not arguments or not all(isinstance(each, tuple) and len(each) == 1 for _, each in arguments):
        return
    if any(
        isinstance(each, tuple)
        for _, each in revision.distinct(revision.result[revision.has_action(*KEY_ONLY_ACTIONS)])
    ):
        return
    normalized = {code: each[0] for code, each in arguments if isinstance(each, tuple)}
    revision.argument = revision.substitute(revision.argument, selected, revision.argument, normalized)
    yield f"values are taken from argument lists, as in {revision.example(selected)}"


def _take_values_from_completions(revision: Revision) -> Iterator[str]:
    """Take written values from the completions if no invocation has one."""
    reads = (
        revision.distinct(revision.result[revision.has_action("read")])
        if revision.actions & _OPTIONAL_VALUE_ACTIONS
        else []
    )
    is_set = any(isinstance(each, tuple) for _, each in reads)
    for action in sorted(revision.actions & (VALUE_ACTIONS if is_set else VALUE_ACTIONS - _OPTIONAL_VALUE_ACTIONS)):
        selected = revision.has_action(action)
        has_late_value = selected & revision.has_value(revision.raw_result)
        if revision.has_value(revision.argument[selected]).any() or not has_late_value.any():
            continue
        results = dict(revision.distinct(revision.raw_result[has_late_value]))
        if all(is_acknowledgement(each) for each in results.values()):
            continue
        if (unknown := selected & ~has_late_value & revision.is_pending).any():
            raise Unclear(
                f"the value of {revision.example(unknown)} is unknown: it is pending, and only completions have values. "
                "Record the value with the invocation, too"
            )
        parts = {code: split_key(action, each) if revision.has_keys else None for code, each in results.items()}
        normalized = {code: each if (part := parts[code]) is None else part[1] for code, each in results.items()}
        revision.argument = revision.substitute(revision.argument, has_late_value, revision.raw_result, normalized)
        revision.result = np.where(has_late_value, np.int32(ABSENT), revision.result)
        yield f"the argument of {action} is taken from its completion, as in {revision.example(has_late_value)}"


_STEPS: Final[Sequence[tuple[frozenset[str], Sequence[Callable[[Revision], Iterable[str]]]]]] = (
    (
        REQUEST_ACTIONS,
        (
            _drop_empty_arguments,
            _extract_keys,
            _unwrap_objects,
            _unwrap_arrays,
            _take_values_from_completions,
            drop_acknowledgements,
            normalize_cas,
            unwrap_reads,
        ),
    ),
    (BANK_ACTIONS, (normalize_bank,)),
    (frozenset({"generate"}), (unwrap_ids,)),
)
"""The normalization steps for each set of actions."""
