"""The model of a least-recently-used cache."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar, TypeAlias

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, normalize_numbers, same, to_json
from ..anomaly_scripts import AnomalyScript, ScriptContext
from ..model import Call, Touch
from .base import BuiltinModel, CallMix, with_number

Entries: TypeAlias = tuple[tuple[Value, Value], ...]
"""The keys and values of a cache, from least to most recently used."""


def _random_call(bits: int, key: Value, number: int, _state: Any) -> Call:
    return Call("put", key, number) if bits & 3 == 0 else Call("get", key)


def _stale_read(context: ScriptContext) -> None:
    old = context.unique_number()
    context.call(0, "put", old)
    context.change(1)
    context.call(2, "get", result=old)


class LruCache(BuiltinModel):
    """An LRU cache: `put` stores a value and evicts the least recently used key if it is full; `get` returns the value or null.

    Args:
        initial: The capacity in keys. Default: from the history's header, or unlimited. The cache starts empty.
    """

    name: ClassVar = "lru-cache"
    actions: ClassVar = frozenset({"get", "put"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"put": None}
    is_sized: ClassVar = True
    workload: ClassVar[str] = "cache"
    call_mix: ClassVar = CallMix(random_call=_random_call, read="get", change=with_number("put"))
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {"stale-read": _stale_read}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        initial = normalize_numbers(initial)
        if not isinstance(initial, Missing) and (type(initial) is not int or initial < 1):
            raise MalformedHistory(
                f"the initial value of a cache is its capacity, an integer of at least 1; got {to_json(initial)}"
            )
        self._capacity = initial

    def with_initial(self, value: Value) -> LruCache:
        return LruCache(value) if isinstance(self._capacity, Missing) else self

    def shard(self, call: Call) -> Value:  # noqa: ARG002  # any key can evict any other
        return None

    def initial(self) -> Entries:
        return ()

    def step(self, state: Entries, call: Call) -> Iterator[tuple[Entries, Value]]:
        others = tuple(entry for entry in state if not same(entry[0], call.key))
        cached = next((value for key, value in state if same(key, call.key)), None)
        if call.action == "get":
            yield (*others, (call.key, cached)) if len(others) < len(state) else state, cached
        else:
            entries = (*others, (call.key, call.argument))
            yield entries if isinstance(self._capacity, Missing) else entries[-self._capacity :], None

    def puts(self, call: Call) -> tuple[Value, ...]:
        return (call.argument,) if call.action == "put" else ()

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:
        return (result,) if call.action == "get" and result is not None else ()

    @property
    def cells_room(self) -> int:
        return self._capacity if isinstance(self._capacity, int) else 0

    def touches(self, call: Call, result: Value | Missing) -> Iterator[Touch]:
        """Yield the access. A pending get has an effect only if it was a hit."""
        if call.action == "put":
            yield Touch(call.key, left=call.argument)
        else:
            yield Touch(call.key, missed=None) if result is MISSING else Touch(call.key, found=result)

    def explain(self, state: Entries, call: Call) -> str:  # noqa: ARG002
        return f"the cache holds {', '.join(to_json(key) for key, _ in state) or 'nothing'}"
