"""Hints for histories that cannot be interpreted, or that were probably recorded incorrectly.

For example, a client that converts numbers to strings makes every read look wrong.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterator, Sequence
from itertools import chain, combinations, islice
from typing import Any, Final

from ...histories.field_names import split_words
from ...histories.values import Map, Value, to_json
from ...specs.model import Model
from .decisions import quote, unchecked
from .grammar import CAS_ACTIONS, KEY_ONLY_ACTIONS, READ_ACTIONS, SET_ACTIONS, VALUE_ACTIONS
from .stored import StoredValues, collection_reads, kind_of, observed_values, shape_of
from .view import NOTHING, Mask, OperationView

_EXAMINED_READS_MAX: Final = 1000
"""The number of read values that are searched for an example."""

_NUMBER: Final = re.compile(r"-?(?:0|[1-9]\d{0,17})", re.ASCII)


def note_type_confusion(view: OperationView) -> tuple[str, ...]:
    """Return a note if a value was written as a number and read as a string, or vice versa."""
    written_types, read_types = view.arguments(*VALUE_ACTIONS, *CAS_ACTIONS), view.results(*KEY_ONLY_ACTIONS)
    if not (
        (int in written_types and str in read_types)
        or (str in written_types and int in read_types)
        or tuple in written_types | read_types
    ):
        return ()
    written = {*_scalars(view.distinct_arguments(*VALUE_ACTIONS, *CAS_ACTIONS))}
    for value in islice(_scalars(view.distinct_results(*KEY_ONLY_ACTIONS)), _EXAMINED_READS_MAX):
        if value not in written and (other := _convert_type(value)) in written:
            kinds = ("text", "a number") if isinstance(value, str) else ("a number", "text")
            note = (
                f"{to_json(value)} was read, which is {kinds[0]}, and {to_json(other)} was written, which is {kinds[1]}: "
                "these are different values. If a client converted one to the other, fix the recording"
            )
            return (note,)
    return ()


def doubt_converted_reads(view: OperationView) -> None:
    """Given such a note, record the reads as ambiguous unless one returned a written value with its own type."""
    written = {*_scalars(view.distinct_arguments(*VALUE_ACTIONS, *CAS_ACTIONS))}
    if written.isdisjoint(_scalars(view.distinct_results(*KEY_ONLY_ACTIONS))):
        reason = "the store or its client may convert between numbers and text"
        decision = unchecked("result", reason, "record written and read values with one type", is_ambiguous=True)
        view.apply(decision, view.has_action(*KEY_ONLY_ACTIONS) & view.has_type(view.result, int, str, tuple))


def _scalars(values: Sequence[Value]) -> Iterator[int | str]:
    for value in values:
        for part in value if isinstance(value, tuple) else (value,):
            if type(part) is int or type(part) is str:
                yield part


def _convert_type(value: int | str) -> int | str | None:
    if isinstance(value, str):
        return int(value) if _NUMBER.fullmatch(value) else None
    return str(value)


# --- reads that do not resemble the writes


def find_mismatch(view: OperationView, model: Model[Any] | None) -> str:
    """Describe a read that is so unlike the written values that it may mean something else, or return "".

    Args:
        view: The interpreted operations.
        model: The model that the user named, if any. Its reads are taken literally if some return a written value.
    """
    is_collection = "read" in collection_reads(view) and tuple in view.results(*READ_ACTIONS)
    types = view.arguments(*VALUE_ACTIONS) | view.results(*READ_ACTIONS)
    if view.arguments(*VALUE_ACTIONS) <= NOTHING or types.isdisjoint({tuple, Map}):
        return ""
    stored = StoredValues(view, model)
    if any(each in stored for each in observed_values(view)):
        is_literal = model is not None or is_collection
        unlike = (each for each in observed_values(view) if kind_of(each) not in stored.kinds)
        return "" if is_literal or (read := next(unlike, None)) is None else _describe_mismatch(read, stored)
    observed = [*observed_values(view)]
    if model is not None:
        outline: Callable[[Value], Hashable] = kind_of
    else:
        outline = _element_outline if view.actions & SET_ACTIONS and not note_type_confusion(view) else _outline
    outlines = {*map(outline, stored.all)}
    unlike_all = [each for each in observed if outline(each) not in outlines]
    is_mismatch = len(unlike_all) == len(observed) or any(kind_of(each) not in stored.kinds for each in unlike_all)
    return _describe_mismatch(unlike_all[0], stored) if unlike_all and is_mismatch else ""


def find_doubtful_set(view: OperationView) -> str:
    """Describe why an action such as `add-job` may take requests instead of the elements of a set, or return ""."""
    if view.actions != {"add", "read"} or view.arguments("add") != {Map} or tuple not in view.results("read"):
        return ""
    action = view.recorded_actions("add")[0]
    if split_words(action)[-2:-1] != ["add"] or any(view.distinct_results("read")):
        return ""
    return (
        f"every read is empty, so reads may list something other than the objects that {action} was given; "
        "if these are the elements of a set, pass --model set"
    )


def unwritten_reads(view: OperationView, model: Model[Any] | None) -> Mask:
    """Return the reads that returned something which was not written or, if there are none, all reads with a result."""
    stored, reads = StoredValues(view, model), view.has_action(*READ_ACTIONS) & view.has_value(view.result)
    has_elements = "read" in collection_reads(view)
    unwritten = (
        code
        for code, result in view.distinct(view.result[reads]).items()
        if any(part not in stored for part in (result if has_elements and isinstance(result, tuple) else (result,)))
    )
    rows = reads & view.among(view.result, unwritten)
    return rows if rows.any() else reads


def _outline(value: Value) -> Hashable:
    return frozenset(value) if isinstance(value, Map) else shape_of(value)


def _element_outline(value: Value) -> Hashable:
    return isinstance(value, str), _outline(value)


def _describe_mismatch(read: Value, stored: StoredValues) -> str:
    return (
        f"the reads do not resemble the writes: {quote(read)} was read, and values such as {quote(stored.all[0])} were "
        "written; record reads in the same form as writes, or pass a model of your own with --model file.py:Model"
    )


# --- unknown actions: the history may be recognizable without one or two of them

OMITTED_AMONG_MAX: Final = 12
"""The most actions among which one or two are omitted on trial."""


def suggest_omitting(actions: Sequence[str], recognize: Callable[[Sequence[str]], str]) -> str:
    """Suggest how to treat one or two actions if `recognize` names the history without them; otherwise return ""."""
    if len(actions) > OMITTED_AMONG_MAX:
        return ""
    for omitted in chain(combinations(actions, 1), combinations(actions, 2)):
        if len(actions) - len(omitted) > 1 and (name := recognize(omitted)):
            them, do, change = ("them", "do", "they change") if len(omitted) > 1 else ("it", "does", "it changes")
            return (
                f"no checker for this yet: upheld does not know what {' and '.join(omitted)} {do}. Without {them} this is "
                f"a history of a {name}. Name the standard action with --actions {omitted[0]}=ACTION or, if {change} "
                f"nothing, pass --actions {','.join(f'{action}=ignore' for action in omitted)}"
            )
    return ""
