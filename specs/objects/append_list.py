"""The model of an append-only list, such as a feed of posts."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, TypeAlias

from ...histories.values import Value, to_json
from ..model import ActsAs, Call

Values: TypeAlias = tuple[Value, ...]


class AppendList:
    """One list per key: one action appends its argument, and another returns the whole list.

    Args:
        append: The name of the action that appends.
        read: The name of the action that reads.
    """

    name: ClassVar = "append-list"

    def __init__(self, append: str = "append", read: str = "read") -> None:
        self._append, self._read = append, read
        self.actions = frozenset({append, read})
        self.acknowledgements = {append: None}

    @property
    def acts_as(self) -> ActsAs:
        return ActsAs("appends", {self._append: "append", self._read: "get"}, start=())

    def initial(self) -> Values:
        return ()

    def step(self, state: Values, call: Call) -> Iterator[tuple[Values, Value]]:
        if call.action == self._read:
            yield state, state
        else:
            yield (*state, call.argument), None

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002
        return call.action == self._read

    def explain(self, state: Values, call: Call) -> str:  # noqa: ARG002  # there is one list to a key
        return f"the list holds {to_json(state)}"
