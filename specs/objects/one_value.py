"""The model of single-value consensus, as proposers observe it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar

from ...histories.values import Value
from ..model import Call


class OneValue:
    """Consensus: the first proposed value is chosen, and every `propose` returns it. Null is not a value."""

    name: ClassVar = "one-value"
    actions: ClassVar = frozenset({"propose"})

    def initial(self) -> Value:
        return None

    def step(self, state: Value, call: Call) -> Iterator[tuple[Value, Value]]:
        chosen = call.argument if state is None else state
        yield chosen, chosen
