"""The model of an append-only log with offsets."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar, TypeAlias

from ...histories.event import MISSING, Missing
from ...histories.values import Value, to_json
from ..anomaly_scripts import AnomalyScript, ScriptContext
from ..model import ActsAs, Call, Model
from .base import BuiltinModel, CallMix, with_number

Entries: TypeAlias = tuple[Value, ...]


def _random_call(bits: int, key: Value, number: int, state: Any) -> Call:
    """Append, or read one of the last entries or the next one."""
    return Call("append", key, number) if bits & 1 else Call("read", key, max(0, len(state) - (bits >> 1 & 7)))


def _same_offset(context: ScriptContext) -> None:
    context.call(1, "append", context.unique_number(), result=context.call(0, "append", context.unique_number()))


class Log(BuiltinModel):
    """A log: `append` adds its argument and returns its offset, from 0; `read` returns the entry at an offset, or null.

    Args:
        initial: The initial entries. Default: from the history's header, or none.
    """

    name: ClassVar = "log"
    actions: ClassVar = frozenset({"append", "read"})
    takes_raw_history: ClassVar = True  # inference would treat offsets as keys and acknowledgements
    workload: ClassVar[str] = "log"
    call_mix: ClassVar = CallMix(random_call=_random_call, change=with_number("append"))
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {"duplicate": _same_offset}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        self._initial = initial

    @classmethod
    def for_generation(cls, initial: Value | Missing) -> Model[Any]:
        return _InPlaceLog(initial)

    def with_initial(self, value: Value) -> Log:
        return Log(value) if isinstance(self._initial, Missing) else self

    @property
    def acts_as(self) -> ActsAs | None:
        return None if self.initial() else ActsAs("log", {"append": "append", "read": "read"})

    def initial(self) -> Entries:
        return self._initial if isinstance(self._initial, tuple) else ()

    def step(self, state: Entries, call: Call) -> Iterator[tuple[Entries, Value]]:
        if call.action == "append":
            yield (*state, call.argument), len(state)
        else:
            offset = call.argument
            yield state, state[offset] if type(offset) is int and 0 <= offset < len(state) else None

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002
        return call.action == "read"

    def puts(self, call: Call) -> Entries:
        return (call.argument,) if call.action == "append" else ()

    def shows(self, call: Call, result: Value) -> Entries:
        return (result,) if call.action == "read" and result is not None else ()

    def explain(self, state: Entries, call: Call) -> str:  # noqa: ARG002
        return f"the log holds {to_json(state)}"


class _InPlaceLog(Log):
    """A log that appends to its state in place, so that generation takes linear time."""

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Value]]:
        if call.action != "append":
            yield from super().step(state, call)
            return
        entries = state or []
        entries.append(call.argument)
        yield entries, len(entries) - 1
