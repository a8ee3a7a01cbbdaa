"""Objects that do what their model says: whoever makes a history lets each call take effect on them at one moment."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from ...histories.event import MISSING, Missing, Process
from ...histories.values import Value, identity
from ..model import Call, Model, shard_of
from ..objects.log import Log
from ..objects.unique_ids import UniqueIds


class Objects:
    """The objects of a model, one to each shard, as the calls so far have left them.

    Attributes:
        states: by shard; one that no call has reached is as the model begins.
    """

    def __init__(self, model: Model[Any]) -> None:
        self.model = model
        self.states: dict[Any, Any] = {}
        self._initial = model.initial()
        self._is_sharded, self._by_process = hasattr(model, "shard"), getattr(model, "by_process", False)

    def held(self, key: Value) -> Any:
        """What the object of this key holds, where a key is a shard."""
        return self.states.get(key if type(key) is int else identity(key), self._initial)

    def perform(self, call: Call, choice: int = 0, process: Process | None = None) -> Value | Missing:
        """Let the call take effect, and answer its result; MISSING: it is impossible now, and nothing has changed.

        Args:
            call: what a client asked for.
            choice: which of several things happens that may.
            process: whose call it is; only a model that tells processes apart needs it.
        """
        if self._by_process:
            call = Call(call.action, call.key, call.argument, process)
        shard: Any = shard_of(self.model, call) if self._is_sharded else call.key
        if type(shard) is not int:
            shard = identity(shard)
        possible = list(self.model.step(self.states.get(shard, self._initial), call))
        if not possible:
            return MISSING
        self.states[shard], result = possible[choice % len(possible)] if choice else possible[0]
        return result


class _LogInPlace(Log):
    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Value]]:
        if call.action != "append":
            yield from super().step(state, call)
            return
        entries = state or []
        entries.append(call.argument)
        yield entries, len(entries) - 1


class _CountedIds(UniqueIds):
    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Value]]:  # noqa: ARG002  # there is one call
        yield range(len(state) + 1), len(state)


GROWING: Final[Mapping[str, Model[Any]]] = {Log.name: _LogInPlace(), UniqueIds.name: _CountedIds()}
"""In place of models whose states only grow: they answer the same, and copy nothing, for whoever never goes back."""
