"""Lets the checker decide whether a model allows a call to block."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from ....histories.values import Value
from ....specs.model import Call, Model, acknowledgements, is_by_process, shard_of

BLOCKED: Final = "<blocked>"


class BlockingAsResult:
    """A model in which a call returns `BLOCKED` if the given model has no step for it."""

    def __init__(self, model: Model[Any]) -> None:
        self._model = model
        self.actions = model.actions
        self.acknowledgements = acknowledgements(model)
        self.by_process = is_by_process(model)

    def initial(self) -> Any:
        return self._model.initial()

    def shard(self, call: Call) -> Value:
        return shard_of(self._model, call)

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Value]]:
        yield from list(self._model.step(state, call)) or [(state, BLOCKED)]
