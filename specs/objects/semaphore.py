"""Permits, of which there are a few."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import ClassVar, Final

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, to_json
from ..model import ActsAs, Call, Shift

PERMITS_MET: Final = 256
"""A search starts late from each number of permits, where there are no more than these."""


class Semaphore:
    """`acquire` takes a permit, or answers false where none is left; `release` gives one back, whoever took it.

    Args:
        initial: how many permits there are; MISSING means one, unless the header of a history says more.
    """

    name: ClassVar = "semaphore"
    sums: ClassVar = (("the number of holders", 0),)
    actions: ClassVar = frozenset({"acquire", "release"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"acquire": True, "release": True}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        permits = 1 if isinstance(initial, Missing) else initial
        if type(permits) is not int or permits < 1:
            raise MalformedHistory(
                f"a semaphore starts with its permits, a number from 1, and {to_json(permits)} is none"
            )
        self._initial, self._permits = initial, permits

    @property
    def acts_as(self) -> ActsAs:
        """A lock has one permit, and this one has more."""
        return ActsAs("permits", {"acquire": "take", "release": "give"}, size=self._permits)

    def starting(self, value: Value) -> Semaphore:
        """The same semaphore, with so many permits unless it was told how many."""
        return Semaphore(value) if isinstance(self._initial, Missing) else self

    def initial(self) -> int:
        """All permits are left."""
        return self._permits

    def step(self, state: int, call: Call) -> Iterator[tuple[int, Value]]:
        """How many permits are left, and whether one was taken or given back."""
        after = state - 1 if call.action == "acquire" else state + 1
        yield (after, True) if 0 <= after <= self._permits else (state, False)

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002  # it holds for both actions
        """Whoever is refused changes nothing."""
        return result is False

    def meets(self, call: Call, result: Value) -> Iterator[int]:
        """There are few numbers of permits that may have been left."""
        for state in range(self._permits, -1, -1) if self._permits <= PERMITS_MET else ():
            yield from (state for _, answer in self.step(state, call) if answer is result)

    def shifts(self, call: Call, result: Value | Missing) -> Iterator[Shift]:
        """What is taken or given back, and how many were out then."""
        if call.action == "acquire":
            yield Shift(0, 0, self._permits, self._permits) if result is False else Shift(0, 1, 0, self._permits - 1)
        else:
            yield Shift(0, 0, 0, 0) if result is False else Shift(0, -1, 1, self._permits)

    def explain(self, state: int, call: Call) -> str:  # noqa: ARG002  # it holds the same for every call
        """How many are left, in words."""
        return f"{state} of {self._permits} permits are left"
