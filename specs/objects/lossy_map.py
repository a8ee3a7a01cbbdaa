"""A map that may forget: what a cache is allowed to do."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import ClassVar

from ...histories.event import Missing
from ...histories.values import Value
from ..model import Call, Touch
from .cell import holds
from .register import Register


class LossyMap(Register):
    """Cells by key, with `get`, `set` and `delete`; a value may vanish by itself at any time, and comes back only by a set.

    The state is what one key holds. A get that answers null has found nothing there, so nothing is there from then on.
    """

    name: ClassVar = "lossy-map"
    actions: ClassVar = frozenset({"delete", "get", "set"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"delete": None, "set": None}

    def step(self, state: Value, call: Call) -> Iterator[tuple[Value, Value]]:
        """The key afterwards, and the answer."""
        match call.action:
            case "set":
                yield call.argument, None
            case "delete":
                yield None, None
            case "get":
                yield state, state
                if state is not None:
                    yield None, None

    def is_pure(self, call: Call, result: Value) -> bool:
        """A get that finds something changes nothing."""
        return call.action == "get" and result is not None

    def puts(self, call: Call) -> tuple[Value, ...]:
        """What a key holds afterwards."""
        return () if call.action == "get" else (call.argument,)

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:
        """What is found."""
        return (result,) if call.action == "get" else ()

    def touches(self, call: Call, result: Value | Missing) -> Iterator[Touch]:
        """A get that finds nothing is as good as a delete."""
        if call.action == "get" and result is not None:
            yield Touch(found=result)
        else:
            yield Touch(left=call.argument if call.action == "set" else None)

    def explain(self, state: Value, call: Call) -> str:
        """What the key holds, in words."""
        return holds("key", state, call)
