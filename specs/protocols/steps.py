"""The steps of a protocol."""

from __future__ import annotations

from typing import Any, NamedTuple

from .values import format_value


class SpecStep(NamedTuple):
    """A step of a protocol: the name of an action, and its parameters."""

    action: str
    chosen: tuple[Any, ...] = ()

    def __str__(self) -> str:
        return f"{self.action}({', '.join(map(format_value, self.chosen))})"


def step(action: str, *chosen: Any) -> SpecStep:
    """Return the step that takes `action` with the parameters `chosen`."""
    return SpecStep(action, chosen)
