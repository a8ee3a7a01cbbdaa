"""Runs as JSON that other tools for specifications read: the Informal Trace Format of Apalache (its ADR 15)."""

from __future__ import annotations

from typing import Any, Final

from ...specs.protocols.values import fields_of, in_order
from .run import Behaviour

EXACT: Final = 2**53
"""Whole numbers from here on are not exact in every JSON."""


def itf(run: Behaviour, *, about: str, back_to: int | None = None) -> dict[str, Any]:
    """The run, with the step that led to each state in its `#meta`.

    Args:
        run: what happened.
        about: what it is an example of.
        back_to: the state from which the rest is repeated for ever, counted from 0; None: it ends.
    """
    steps = [{}, *({"action": step.action, "chosen": list(map(_value, step.chosen))} for step in run.steps)]
    states = [
        {"#meta": {"index": index, **step}, **_variables(state)}
        for index, (step, state) in enumerate(zip(steps, run.states, strict=True))
    ]
    loop = {} if back_to is None else {"loop": back_to}
    names = [name for name in states[0] if name != "#meta"]
    return {"#meta": {"format": "ITF", "description": about}, "vars": names, "states": states, **loop}


def _variables(state: Any) -> dict[str, Any]:
    """The fields of a state; one that has none is called `state`."""
    record = fields_of(state)
    return {"state": _value(state)} if record is None else {name: _value(each) for name, each in record.items()}


def _value(value: Any) -> Any:
    if fields_of(value) is not None:
        return {"tag": type(value).__name__, "value": _variables(value)}
    match value:
        case None:
            return {"tag": "None", "value": {}}
        case bool() | str():
            return value
        case int():
            return value if abs(value) < EXACT else {"#bigint": str(value)}
        case frozenset():
            return {"#set": [_value(each) for each in in_order(value)]}
        case tuple():
            return [_value(each) for each in value]
    return {"#unserializable": repr(value)}
