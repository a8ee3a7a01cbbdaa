"""The model of a multiset."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar

from ...histories.event import MISSING, Missing
from ...histories.values import Value, to_json
from ..anomaly_scripts import AnomalyScript, ScriptContext
from ..model import IMPOSSIBLE_SHIFT, Call, Shift
from .base import BuiltinModel, CallMix, with_number


def _random_call(bits: int, key: Value, _number: int, _state: Any) -> Call:
    return Call(("add", "count", "remove", "add")[bits & 3], key, bits >> 2 & 15)


def _lost_element(context: ScriptContext) -> None:
    element = context.unique_number()
    context.call(0, "add", element)
    context.call(1, "count", element, result=0)


class Multiset(BuiltinModel):
    """A multiset: `add` adds one copy of its argument, `remove` removes one or returns false, and `count` returns their number."""

    name: ClassVar = "multiset"
    adds_up: ClassVar = True
    sums: ClassVar = (("the count", 0),)
    actions: ClassVar = frozenset({"add", "count", "remove"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"add": None, "remove": True}
    workload: ClassVar[str] = "multiset"
    call_mix: ClassVar = CallMix(random_call=_random_call, change=with_number("add"))
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {"lost-element": _lost_element}

    def shard(self, call: Call) -> Value:
        """Treat each element as an independent object, whose state is its count."""
        return (call.key, call.argument)

    def initial(self) -> int:
        return 0

    def step(self, state: int, call: Call) -> Iterator[tuple[int, Value]]:
        match call.action:
            case "add":
                yield state + 1, None
            case "remove":
                yield max(state - 1, 0), state > 0
            case "count":
                yield state, state

    def is_pure(self, call: Call, result: Value) -> bool:
        return call.action == "count" or result is False

    def shifts(self, call: Call, result: Value | Missing) -> Iterator[Shift]:
        if call.action == "add":
            yield Shift(added=1)
        elif call.action == "remove":
            yield Shift(most=0) if result is False else Shift(added=-1, least=1)
        elif result is not MISSING:
            yield Shift(least=result, most=result) if type(result) is int else IMPOSSIBLE_SHIFT

    def state_after(self, call: Call, result: Value) -> Iterator[int]:
        if (call.action == "count" and type(result) is int) or (call.action == "remove" and result is False):
            yield int(result)

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:  # noqa: ARG002
        return ()

    def explain(self, state: int, call: Call) -> str:
        return f"{to_json(call.argument)} occurs {state} times"
