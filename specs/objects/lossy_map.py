"""The model of a cache that may drop any entry."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar

from ...histories.event import Missing
from ...histories.values import Value
from ..anomaly_scripts import READ_ANOMALIES, AnomalyScript, read_misses_own_write
from ..model import Call, Touch
from .base import CallMix, with_number
from .cell import describe_value
from .register import Register


def _random_call(bits: int, key: Value, number: int, _state: Any) -> Call:
    if bits & 1:
        return Call("get", key)
    return Call("set", key, number) if bits & 14 else Call("delete", key)


class LossyMap(Register):
    """A cache with `get`, `set` and `delete`: a value may disappear at any time, and only a set brings it back.

    The state is the value of one key. After a get returns null, the key is absent until the next set.
    """

    name: ClassVar = "lossy-map"
    actions: ClassVar = frozenset({"delete", "get", "set"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"delete": None, "set": None}
    is_lossy: ClassVar = True
    call_mix: ClassVar = CallMix(random_call=_random_call, read="get", change=with_number("set"))
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {**READ_ANOMALIES, "read-your-writes": read_misses_own_write}

    def step(self, state: Value, call: Call) -> Iterator[tuple[Value, Value]]:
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
        return call.action == "get" and result is not None

    def puts(self, call: Call) -> tuple[Value, ...]:
        return () if call.action == "get" else (call.argument,)

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:
        return (result,) if call.action == "get" else ()

    def touches(self, call: Call, result: Value | Missing) -> Iterator[Touch]:
        """Treat a get that returns null as a delete."""
        if call.action == "get" and result is not None:
            yield Touch(found=result)
        else:
            yield Touch(left=call.argument if call.action == "set" else None)

    def explain(self, state: Value, call: Call) -> str:
        return describe_value("key", state, call)
