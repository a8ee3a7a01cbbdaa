"""Helpers shared by the models of registers and key-value stores."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...histories.errors import MalformedHistory
from ...histories.event import Missing
from ...histories.values import Value, to_json
from ..model import Call, Touch


def present(value: Value | Missing) -> Value:
    """Return `value`, or None if it is MISSING. Both mean that the value is absent."""
    return None if isinstance(value, Missing) else value


def old_and_new(call: Call) -> tuple[Value, Value]:
    """Return the two values of a compare-and-set, or raise `MalformedHistory`."""
    match call.argument:
        case (old, new):
            return old, new
    raise MalformedHistory(
        f"{call.action} needs a pair of values, got {to_json(call.argument)}",
        field="value",
        hint="Its argument is [old, new]",
    )


def describe_value(noun: str, value: Value, call: Call) -> str:
    """Describe a value, as in `the register holds 7` or `key "x" is absent`."""
    which = f"the {noun}" if call.key is None else f"{noun} {to_json(call.key)}"
    return f"{which} is absent" if value is None else f"{which} holds {to_json(value)}"


def values_after(touches: Iterable[Touch]) -> Iterator[Value]:
    """Yield the value of the register after each access that determines it."""
    for touch in touches:
        value = touch.found if isinstance(touch.left, Missing) else touch.left
        if not touch.appends and not isinstance(value, Missing):
            yield value
