"""A model in which an update reports on the state, although the model that it wraps only acknowledges that update."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from ...histories.event import Missing
from ...histories.values import Value
from ..model import (
    Call,
    Model,
    acknowledgements,
    get_may_begin,
    get_with_initial,
    is_cell,
    is_pure,
    model_name,
    shard_of,
    shown_by,
)


class Reporting:
    """The model `base`, in which `action` returns a report.

    Args:
        base: The model without the report.
        action: An update that `base` only acknowledges.
        report: Computes the result from the states before and after the update.
        is_partial: Whether the update may also return null, which reports nothing.
    """

    def __init__(
        self, base: Model[Any], action: str, report: Callable[[Any, Any], Value], *, is_partial: bool = False
    ) -> None:
        self._base = base
        self._action = action
        self._report = report
        self._is_partial = is_partial
        self.name = model_name(base)
        self.actions = base.actions
        self.acknowledgements = {name: each for name, each in acknowledgements(base).items() if name != action}

    def with_initial(self, value: Value) -> Reporting:
        with_initial = get_with_initial(self._base)
        if with_initial is None:
            return self
        return Reporting(with_initial(value), self._action, self._report, is_partial=self._is_partial)

    def initial(self) -> Any:
        return self._base.initial()

    def may_begin(self, operations: Sequence[tuple[Call, Value | Missing]]) -> Iterator[Any]:
        """Yield the initial states that `base` suggests. A cell may hold any value that was read, or one that was not."""
        if (suggest := get_may_begin(self._base)) is not None:
            yield from suggest(operations)
        elif is_cell(self._base):
            yield "a value that was not read"
            for call, result in operations:
                if not isinstance(result, Missing):
                    yield from shown_by(self._base, call, result)

    def shard(self, call: Call) -> Value:
        return shard_of(self._base, call)

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Value]]:
        for after, result in self._base.step(state, call):
            if call.action == self._action:
                yield after, self._report(state, after)
            if call.action != self._action or self._is_partial:
                yield after, result

    def is_pure(self, call: Call, result: Value) -> bool:
        return call.action != self._action and is_pure(self._base, call, result)
