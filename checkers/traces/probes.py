"""Experiments that show whether a mapping could have rejected a line. They call it again after validation.

A mapping need not be defined for the events and states that are tried here, so an exception counts as a rejection.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import product
from typing import Any, Literal, TypeAlias

from .errors import PASSED_ON
from .lines import Event
from .relation import Relation
from .samples import Sample

FieldUse: TypeAlias = Literal["checked", "echoed", "overwritten"]


@contextmanager
def ignoring_failure() -> Iterator[None]:
    """Leave the block if the mapping or the protocol raises an exception."""
    try:
        yield
    except PASSED_ON:
        raise
    except Exception:  # noqa: BLE001, S110  # the user's code may raise anything
        pass


def probe_field(relation: Relation, sample: Sample, name: str) -> FieldUse:
    """Return how the mapping treats a wrong value in an expected field.

    If the value makes no difference, the mapping has either `overwritten` or removed it, or `echoed` it as expected.
    """
    wrong = _other_value(sample.event[name])
    event = {**sample.event, name: wrong}
    with ignoring_failure():
        matches = relation.find_matches(event, sample.state)
        if not matches:
            return "checked"
        original = relation.find_matches(dict(sample.event), sample.state)
        if [steps for _, steps, _ in matches] != [steps for _, steps, _ in original]:
            return "checked"
        if name not in event or event[name] != wrong:
            return "overwritten"
        if all(type(fields[name]) is type(wrong) for _, _, fields in matches):  # not a matcher with a tolerance
            return "echoed"
    return "checked"


def _other_value(value: Any) -> Any:
    match value:
        case bool():
            return not value
        case int() | float():
            return value + 1_000_003
        case str():
            return value + "1"
        case list() | tuple():
            return [*value, -1]
        case Mapping():
            return {**value, "": -1}
    return -1


def can_hide_violation(relation: Relation, events: Sequence[Event], states: Iterable[Any]) -> bool | None:
    """Return whether nothing restricts the choice to take these events as no step.

    It is restricted if the mapping offers it only in some of `states`, or if a compared field shows whether the step
    was taken. The result is None if there is a compared field, but the step is enabled in none of the states.
    """
    has_field = is_enabled = False
    for state, event in product(states, events):
        with ignoring_failure():
            interpretations = relation.interpretations(event, state)
            if all(interpretations):
                return False
            before = _compared(relation, event, state)
            has_field = has_field or bool(before)
            for steps in filter(None, interpretations):
                if (after := relation.apply(state, steps)) is not None:
                    if _compared(relation, event, after) != before:
                        return False
                    is_enabled = True
    return True if is_enabled or not has_field else None


def _compared(relation: Relation, event: Event, state: Any) -> dict[str, Any]:
    return {name: value for name, value in relation.expected_fields(event, state).items() if name in event}


def is_inert(relation: Relation, event: Event) -> bool:
    """Return whether the mapping takes `event` as no step and compares none of its fields, without reading the state."""
    state, copy = _Unreadable(), dict(event)
    with ignoring_failure():
        if relation.interpretations(copy, state) == [()] and not _compared(relation, copy, state):
            return not object.__getattribute__(state, "__dict__")
    return False


class _Unreadable:
    """A state that fails whenever it is used, and remembers that in case the mapping catches the exception."""

    def _fail(self, *_arguments: Any) -> Any:
        self.was_read = True
        raise TypeError

    __getattribute__ = __bool__ = __eq__ = __hash__ = __repr__ = __len__ = __iter__ = __getitem__ = _fail
