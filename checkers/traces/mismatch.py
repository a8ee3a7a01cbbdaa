"""The explanation of a rejected event: the closest matching step, and why it does not match."""

from __future__ import annotations

import linecache
import sys
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any, Final, NamedTuple

from ...specs.protocols.values import format_value
from .mapping import Event
from .validate import Validator, steps_of

EXAMINED_STATES_MAX: Final = 100
"""The most possible states that are examined."""


class Mismatch(NamedTuple):
    """The reason why an event does not match one of its interpretations.

    Attributes:
        matching_fields: The number of matching fields, or -1 if a step is not enabled.
        problem: The steps and the mismatch, as text.
    """

    matching_fields: int
    problem: str


def closest_mismatch(validator: Validator, event: Event) -> Mismatch | None:
    """Return the closest mismatch, or None if the mapping has no interpretation of `event`."""
    mismatches = [
        mismatch
        for state in list(validator.states)[:EXAMINED_STATES_MAX]
        for mismatch in _mismatches(validator, event, state)
    ]
    return max(mismatches, key=lambda mismatch: mismatch.matching_fields, default=None)


def _mismatches(validator: Validator, event: Event, state: Any) -> Iterator[Mismatch]:
    for interpretation in validator.mapping.steps(event, state):
        steps, after = steps_of(interpretation), state
        for each in steps:
            before, after = after, validator.apply_steps(after, (each,))
            if after is None:
                rule = next(action.rule for action in validator.rules.actions if action.name == each.action)
                yield Mismatch(-1, f"{each} is not enabled: {find_guard(rule, before, *each.chosen)}")
                break
        else:
            yield _compare_fields(validator, event, after, " ".join(map(str, steps)) or "nothing")


def _compare_fields(validator: Validator, event: Event, after: Any, steps: str) -> Mismatch:
    expected = {name: value for name, value in validator.expected_fields(event, after).items() if name in event}
    wrong = [
        f"{name} would be {format_value(value)}, not {format_value(event[name])}"
        for name, value in expected.items()
        if event[name] != value
    ]
    return Mismatch(len(expected) - len(wrong), f"after {steps} {', and '.join(wrong)}")


def find_guard(rule: Callable[..., Any], state: Any, *chosen: Any) -> str:
    """Return the source line that disables an action: its `return None`, or the condition before that."""
    code = getattr(rule, "__func__", rule).__code__
    lines: list[int] = []

    def trace_lines(frame: FrameType, event: str, _argument: Any) -> Any:
        if event == "line":
            lines.append(frame.f_lineno)
        return trace_lines

    previous_tracer = sys.gettrace()
    sys.settrace(lambda frame, _event, _argument: trace_lines if frame.f_code is code else None)
    try:
        rule(state, *chosen)
    finally:
        sys.settrace(previous_tracer)
    texts = [linecache.getline(code.co_filename, line).strip() for line in lines[-2:]]
    return (texts[0] if texts[-1:] == ["return None"] else "".join(texts[-1:])) or "the action returned None"
