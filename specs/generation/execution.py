"""Sequential execution of calls against a model, for generating histories."""

from __future__ import annotations

from typing import Any

from ...histories.event import MISSING, Missing, Process
from ...histories.values import Value, identity
from ..model import Call, Model, get_shard, is_by_process, shard_of


class Objects:
    """The current states of a model's objects.

    Attributes:
        states: The state of each object that has received a call, by shard.
    """

    def __init__(self, model: Model[Any]) -> None:
        self.model = model
        self.states: dict[Any, Any] = {}
        self._initial = model.initial()
        self._is_sharded, self._by_process = get_shard(model) is not None, is_by_process(model)

    def state_of(self, key: Value) -> Any:
        """Return the state of the object `key`, for models that are sharded by key."""
        return self.states.get(key if type(key) is int else identity(key), self._initial)

    def perform(self, call: Call, choice: int = 0, process: Process | None = None) -> Value | Missing:
        """Execute a call and return its result, or MISSING if it is impossible in the current state.

        Args:
            call: The call.
            choice: Selects one outcome of a nondeterministic call.
            process: The caller, for models that set `by_process`.
        """
        if self._by_process:
            call = Call(call.action, call.key, call.argument, process)
        shard: Any = shard_of(self.model, call) if self._is_sharded else call.key
        if type(shard) is not int:
            shard = identity(shard)
        outcomes = list(self.model.step(self.states.get(shard, self._initial), call))
        if not outcomes:
            return MISSING
        self.states[shard], result = outcomes[choice % len(outcomes)] if choice else outcomes[0]
        return result
