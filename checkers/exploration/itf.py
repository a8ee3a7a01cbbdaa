"""Export of runs in the Informal Trace Format (Apalache's ADR 15), which other specification tools read."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ...specs.formats.values import FrozenMap
from ...specs.protocols.values import fields_of, in_order
from .run import Behavior

EXACT_INTEGER_LIMIT: Final = 2**53
"""The smallest integer magnitude that some JSON parsers cannot represent exactly."""


def to_itf(run: Behavior, *, about: str, back_to: int | None = None) -> dict[str, Any]:
    """Convert a run to ITF. The `#meta` of each state has the step that led to it.

    Args:
        run: The run.
        about: A description of what the run demonstrates.
        back_to: The index of the state at which a lasso's cycle starts, or None for a finite run.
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
    """Return the fields of a state. A state that is not a record becomes one variable, `state`."""
    record = state if isinstance(state, FrozenMap) else fields_of(state)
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
            return value if abs(value) < EXACT_INTEGER_LIMIT else {"#bigint": str(value)}
        case frozenset():
            return {"#set": [_value(each) for each in in_order(value)]}
        case tuple():
            return [_value(each) for each in value]
        case Mapping() if all(isinstance(key, str) and not key.startswith("#") for key in value):
            return {key: _value(each) for key, each in value.items()}
        case Mapping():
            return {"#map": [[_value(key), _value(value[key])] for key in in_order(value)]}
    return {"#unserializable": repr(value)}
