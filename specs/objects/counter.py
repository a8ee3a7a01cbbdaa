"""The model of a counter."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate
from typing import Any, ClassVar, Final, Self

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, normalize_numbers, to_json
from ..anomaly_scripts import STALE_READ_ANOMALIES, AnomalyScript, lost_update
from ..model import IMPOSSIBLE_SHIFT, ActsAs, Call, Shift
from .base import BuiltinModel, CallMix


def _random_call(bits: int, key: Value, _number: int, _state: Any) -> Call:
    return Call("read", key) if bits & 1 else Call("add", key, 1 + (bits >> 1 & 7))


class Counter(BuiltinModel):
    """A counter: `add` adds its argument (default 1), and `read` returns the sum.

    Args:
        initial: The initial sum. Default: from the history's header, or 0.
    """

    name: ClassVar = "counter"
    adds_up: ClassVar = True
    actions: ClassVar = frozenset({"add", "read"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"add": None}
    workload: ClassVar[str] = "counter"
    call_mix: ClassVar = CallMix(
        random_call=_random_call, read="read", change=lambda _, key, __, state: Call("add", key, state + 1)
    )
    # There is no thin-air read: pending additions could explain a sum that was never reached.
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {**STALE_READ_ANOMALIES, "lost-update": lost_update}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        self._initial: Value | Missing = normalize_numbers(initial)

    @property
    def acts_as(self) -> ActsAs | None:
        return None if self.initial() else ActsAs("counter", {"add": "add", "read": "look"})

    def with_initial(self, value: Value) -> Self:
        return type(self)(value) if isinstance(self._initial, Missing) else self

    def initial(self) -> int:
        return 0 if isinstance(self._initial, Missing) else integer(self._initial)

    def validate(self, call: Call) -> None:
        _amount(call)

    def step(self, state: int, call: Call) -> Iterator[tuple[int, Value]]:
        if call.action == "add":
            yield state + _amount(call), None
        else:
            yield state, state

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002
        return call.action == "read"

    def may_begin(self, operations: Sequence[tuple[Call, Value | Missing]]) -> Iterator[int]:
        """Yield the first read minus the additions before it, allowing for additions that completed near it."""
        sums = [0, *accumulate(_amount(call) for call, _ in operations if call.action == "add")]
        for index, (call, result) in enumerate(operations):
            if call.action == "read" and not isinstance(result, Missing):
                yield from (
                    integer(result) - added
                    for added in sums[max(0, index - NEARBY_UPDATES_MAX) : index + NEARBY_UPDATES_MAX]
                )
                return

    def puts(self, call: Call) -> tuple[Value, ...]:  # noqa: ARG002
        return ()

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:  # noqa: ARG002
        return ()

    @property
    def sums(self) -> Sequence[tuple[str, int]]:
        return [("the counter", self.initial())]

    def shifts(self, call: Call, result: Value | Missing) -> Iterator[Shift]:
        if call.action == "add":
            yield Shift(added=_amount(call))
        elif type(result) is int:
            yield Shift(least=result - self.initial(), most=result - self.initial())
        elif result is not MISSING:
            yield IMPOSSIBLE_SHIFT

    def state_after(self, call: Call, result: Value) -> Iterator[int]:
        if call.action == "read" and type(result) is int:
            yield result

    def explain(self, state: int, call: Call) -> str:  # noqa: ARG002
        return f"the counter holds {state}"


NEARBY_UPDATES_MAX: Final = 8
"""The number of additions before and after the first read that it may or may not include."""


def _amount(call: Call) -> int:
    return 1 if call.argument is None or call.action != "add" else integer(call.argument)


def integer(value: Value) -> int:
    """Return `value`, or raise `MalformedHistory` if it is not an integer."""
    if type(value) is int:
        return value
    raise MalformedHistory(f"a counter needs integers, got {to_json(value)}", field="value")
