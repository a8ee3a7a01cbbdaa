"""The explanation of a rejected event: the closest matching step, and why it does not match."""

from __future__ import annotations

import linecache
import sys
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any, Final, NamedTuple

from ...specs.protocols.rules import SpecStep
from ...specs.protocols.values import format_value
from .fields import agrees
from .lines import Event
from .relation import Relation
from .validator import Validator

EXAMINED_STATES_MAX: Final = 100
"""The most possible states that are examined."""


class Mismatch(NamedTuple):
    """The reason why an event does not match one of its interpretations.

    Attributes:
        matching_fields: The number of matching fields, or -1 if a step is not enabled.
        problem: The steps and the mismatch, as text, or "" if the event does match.
    """

    matching_fields: int
    problem: str


def closest_mismatch(validator: Validator, event: Event) -> Mismatch | None:
    """Return the closest mismatch, or None if the mapping has no interpretation of `event`."""
    mismatches = [
        mismatch
        for state in list(validator.states)[:EXAMINED_STATES_MAX]
        for mismatch in _mismatches(validator.relation, event, state)
    ]
    return max(mismatches, key=lambda mismatch: mismatch.matching_fields, default=None)


def _mismatches(relation: Relation, event: Event, state: Any) -> Iterator[Mismatch]:
    interpretations = relation.interpretations(event, state)
    if relation.graph and not interpretations:
        yield Mismatch(-1, f"the mapping offers no enabled step: {relation.graph.obstacle(state)}")
    for steps in interpretations:
        after = state
        for each in steps:
            before, after = after, relation.apply(after, (each,))
            if after is None:
                yield Mismatch(-1, f"{each} is not enabled: {_obstacle(relation, before, each)}")
                break
        else:
            yield _compare_fields(relation, event, after, " ".join(map(str, steps)) or "nothing")


def _obstacle(relation: Relation, state: Any, step: SpecStep) -> str:
    if relation.graph:
        return relation.graph.obstacle(state)
    rule = relation.actions[step.action].rule
    if rule(state, *step.chosen) is None:
        has_list = any(isinstance(each, list) for each in step.chosen)
        hint = "  (an argument is a list, which equals no tuple or set; convert it in steps)" if has_list else ""
        return find_guard(rule, state, *step.chosen) + hint
    return f"{format_value(relation.unsent_message(state, step))} is not in the state's messages"


def _compare_fields(relation: Relation, event: Event, after: Any, steps: str) -> Mismatch:
    expected = {name: value for name, value in relation.expected_fields(event, after).items() if name in event}
    wrong = [
        _difference(name, value, event[name]) for name, value in expected.items() if not agrees(event[name], value)
    ]
    return Mismatch(len(expected) - len(wrong), f"after {steps} {', and '.join(wrong)}" if wrong else "")


def _difference(name: str, expected: Any, logged: Any) -> str:
    show = repr if format_value(expected) == format_value(logged) else format_value  # such as 1 and "1"
    return f"{name} would be {show(expected)}, not {show(logged)}"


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
