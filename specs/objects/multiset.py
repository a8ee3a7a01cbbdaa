"""A set that may have an element several times."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import ClassVar

from ...histories.event import MISSING, Missing
from ...histories.values import Value, to_json
from ..model import NO_SUCH_SUM, Call, Shift


class Multiset:
    """`add` puts its argument in once more, `remove` takes it out once, or answers false, and `count` tells how often it is there."""

    name: ClassVar = "multiset"
    adds_up: ClassVar = True
    sums: ClassVar = (("the count", 0),)
    actions: ClassVar = frozenset({"add", "count", "remove"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"add": None, "remove": True}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        """Whatever there is at first, no element is in it."""

    def shard(self, call: Call) -> Value:
        """Nothing that is done to one element shows in another."""
        return (call.key, call.argument)

    def initial(self) -> int:
        """No element is there."""
        return 0

    def step(self, state: int, call: Call) -> Iterator[tuple[int, Value]]:
        """How often the element is there afterwards, and the answer."""
        match call.action:
            case "add":
                yield state + 1, None
            case "remove":
                yield max(state - 1, 0), state > 0
            case "count":
                yield state, state

    def is_pure(self, call: Call, result: Value) -> bool:
        """To count changes nothing, nor does a removal that was refused."""
        return call.action == "count" or result is False

    def shifts(self, call: Call, result: Value | Missing) -> Iterator[Shift]:
        """What is added or removed, or counted."""
        if call.action == "add":
            yield Shift(added=1)
        elif call.action == "remove":
            yield Shift(most=0) if result is False else Shift(added=-1, least=1)
        elif result is not MISSING:
            yield Shift(least=result, most=result) if type(result) is int else NO_SUCH_SUM

    def leaves(self, call: Call, result: Value) -> Iterator[int]:
        """A count tells how often the element is there, and so does a removal that was refused."""
        if (call.action == "count" and type(result) is int) or (call.action == "remove" and result is False):
            yield int(result)

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:  # noqa: ARG002  # the contract's
        """A count is no element."""
        return ()

    def explain(self, state: int, call: Call) -> str:
        """How often the element is there, in words."""
        return f"{to_json(call.argument)} is there {state} times"
