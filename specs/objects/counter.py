"""A number that is added to."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate
from typing import ClassVar, Final, Self

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, to_json
from ..model import NO_SUCH_SUM, ActsAs, Call, Shift


class Counter:
    """`add` adds its argument, 1 where there is none; `read` answers the sum.

    Args:
        initial: the sum at first; MISSING means 0, unless the header of a history says otherwise.
    """

    name: ClassVar = "counter"
    adds_up: ClassVar = True
    actions: ClassVar = frozenset({"add", "read"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"add": None}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        self._initial = initial

    @property
    def acts_as(self) -> ActsAs | None:
        """It only grows where nobody adds anything but 1."""
        return None if self.initial() else ActsAs("counter", {"add": "add", "read": "look"})

    def starting(self, value: Value) -> Self:
        """The same counter, beginning with that sum unless it was told with which."""
        return type(self)(value) if isinstance(self._initial, Missing) else self

    def initial(self) -> int:
        """The sum before anything happened."""
        return 0 if isinstance(self._initial, Missing) else integer(self._initial)

    def examine(self, call: Call) -> None:
        """What is added is an integer."""
        _added(call)

    def step(self, state: int, call: Call) -> Iterator[tuple[int, Value]]:
        """The sum afterwards, and the answer."""
        if call.action == "add":
            yield state + _added(call), None
        else:
            yield state, state

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002  # the contract's; a read is pure whatever it read
        """A read changes nothing."""
        return call.action == "read"

    def may_begin(self, told: Sequence[tuple[Call, Value | Missing]]) -> Iterator[int]:
        """What the first read leaves, less what was added before it, or by operations that ended near it."""
        sums = [0, *accumulate(_added(call) for call, _ in told if call.action == "add")]
        for at, (call, result) in enumerate(told):
            if call.action == "read" and not isinstance(result, Missing):
                yield from (integer(result) - added for added in sums[max(0, at - NEAR) : at + NEAR])
                return

    def puts(self, call: Call) -> tuple[Value, ...]:  # noqa: ARG002  # the contract's
        """Nothing that a read shows by itself."""
        return ()

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:  # noqa: ARG002  # the contract's
        """A sum does not show what was added."""
        return ()

    @property
    def sums(self) -> Sequence[tuple[str, int]]:
        """There is one."""
        return [("the counter", self.initial())]

    def shifts(self, call: Call, result: Value | Missing) -> Iterator[Shift]:
        """What is added, or read."""
        if call.action == "add":
            yield Shift(added=_added(call))
        elif type(result) is int:
            yield Shift(least=result - self.initial(), most=result - self.initial())
        elif result is not MISSING:
            yield NO_SUCH_SUM

    def leaves(self, call: Call, result: Value) -> Iterator[int]:
        """A read tells the sum."""
        if call.action == "read" and type(result) is int:
            yield result

    def explain(self, state: int, call: Call) -> str:  # noqa: ARG002  # it holds the same for every call
        """The sum, in words."""
        return f"the counter holds {state}"


NEAR: Final = 8
"""So many additions before and after the first read may have been counted by it or not."""


def _added(call: Call) -> int:
    return 1 if call.argument is None or call.action != "add" else integer(call.argument)


def integer(value: Value) -> int:
    """The value.

    Raises:
        MalformedHistory: it is none.
    """
    if type(value) is int:
        return value
    raise MalformedHistory(f"a counter counts integers, and {to_json(value)} is none", field="value")
