"""The model of a counting semaphore."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar, Final

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, normalize_numbers, to_json
from ..anomaly_scripts import AnomalyScript, double_acquire
from ..model import ActsAs, Call, Shift
from .base import BuiltinModel, CallMix, without_argument

PERMITS_ENUMERATED_MAX: Final = 256
"""The most permits for which `states_before` enumerates the states."""


def _random_call(bits: int, key: Value, _number: int, _state: Any) -> Call:
    return Call("acquire" if bits & 1 else "release", key)


class Semaphore(BuiltinModel):
    """A semaphore: `acquire` takes a permit, or returns false if none is left; any client may `release` one.

    Args:
        initial: The number of permits. Default: from the history's header, or 1.
    """

    name: ClassVar = "semaphore"
    sums: ClassVar = (("the number of holders", 0),)
    actions: ClassVar = frozenset({"acquire", "release"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"acquire": True, "release": True}
    is_sized: ClassVar = True
    workload: ClassVar[str] = "lock"
    prerequisites: ClassVar[Mapping[str, str]] = {"release": "acquire"}
    call_mix: ClassVar = CallMix(random_call=_random_call, change=without_argument("acquire"))
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {"double-acquire": double_acquire}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        initial = normalize_numbers(initial)
        permits = 1 if isinstance(initial, Missing) else initial
        if type(permits) is not int or permits < 1:
            raise MalformedHistory(
                f"the initial value of a semaphore is its number of permits, at least 1; got {to_json(permits)}"
            )
        self._initial, self._permits = initial, permits

    @property
    def acts_as(self) -> ActsAs:
        return ActsAs("permits", {"acquire": "take", "release": "give"}, size=self._permits)

    def with_initial(self, value: Value) -> Semaphore:
        return Semaphore(value) if isinstance(self._initial, Missing) else self

    def initial(self) -> int:
        return self._permits

    def step(self, state: int, call: Call) -> Iterator[tuple[int, Value]]:
        after = state - 1 if call.action == "acquire" else state + 1
        yield (after, True) if 0 <= after <= self._permits else (state, False)

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002
        return result is False

    def states_before(self, call: Call, result: Value) -> Iterator[int]:
        for state in range(self._permits, -1, -1) if self._permits <= PERMITS_ENUMERATED_MAX else ():
            yield from (state for _, expected in self.step(state, call) if expected is result)

    def shifts(self, call: Call, result: Value | Missing) -> Iterator[Shift]:
        if call.action == "acquire":
            yield Shift(0, 0, self._permits, self._permits) if result is False else Shift(0, 1, 0, self._permits - 1)
        else:
            yield Shift(0, 0, 0, 0) if result is False else Shift(0, -1, 1, self._permits)

    def explain(self, state: int, call: Call) -> str:  # noqa: ARG002
        return f"{state} of {self._permits} permits are left"


class UnboundedSemaphore:
    """A semaphore whose `release` always adds a permit, as that of `threading.Semaphore` does."""

    name = Semaphore.name
    actions = Semaphore.actions
    acknowledgements = Semaphore.acknowledgements

    def __init__(self, permits: int) -> None:
        self._permits = permits

    def initial(self) -> int:
        return self._permits

    def step(self, state: int, call: Call) -> Iterator[tuple[int, Value]]:
        after = state - 1 if call.action == "acquire" else state + 1
        yield (after, True) if after >= 0 else (state, False)

    def explain(self, state: int, call: Call) -> str:  # noqa: ARG002
        return f"the number of permits left is {state}"
