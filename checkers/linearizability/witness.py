"""Linearization witnesses and their linear-time checker, which shares no logic with the search."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import inf
from typing import Any

import numpy as np
import numpy.typing as npt

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, identity, same
from ...specs.initial_state import with_initial_state
from ...specs.model import (
    Call,
    Model,
    acknowledgements,
    get_accepts,
    implies_acknowledgement,
    is_by_process,
    is_cell,
    shard_of,
)
from ..reads_from.relation import Outside
from .assumptions import OutsideValues, find_outside_values, suggested_starts
from .prepare import without_unknown_reads


class Witness(Sequence[Operation]):
    """A linearization: the operations of a history in an order that explains every result, object by object.

    A pending operation is included only if it took effect.

    Attributes:
        history: The history that it linearizes.
        orders: For each object, its name and the invocation indices in linearization order.
        outside: What the history may omit. The order may depend on it.
    """

    def __init__(
        self,
        history: History,
        orders: Iterable[tuple[Value, npt.NDArray[np.int64]]],
        *,
        outside: Outside = "nothing",
    ) -> None:
        self.history, self.orders, self.outside = history, tuple(orders), outside

    def __len__(self) -> int:
        return sum(len(order) for _, order in self.orders)

    def __getitem__(self, at: Any) -> Any:
        """Return the operation at an index, or a tuple of operations for a slice."""
        return tuple(self)[at]

    def __iter__(self) -> Iterator[Operation]:
        by_invocation = {operation.invocation: operation for operation in self.history.operations}
        return (by_invocation[index] for _, order in self.orders for index in order.tolist())

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Witness) and self._key() == other._key()

    def __hash__(self) -> int:
        return hash(self._key())

    def __repr__(self) -> str:
        return f"Witness({len(self)} operations on {len(self.orders)} objects)"

    def _key(self) -> tuple[Any, ...]:
        return tuple((identity(name), order.tobytes()) for name, order in self.orders)


def is_a_linearization(witness: Witness, history: History, model: Model[Any]) -> bool:
    """Return whether `witness` is a linearization of `history`. `find_witness_error` gives the reason if it is not."""
    return find_witness_error(witness, history, model) is None


def find_witness_error(witness: Witness, history: History, model: Model[Any]) -> str | None:
    """Return the reason why `witness` is not a linearization of `history`, or None if it is one.

    A valid witness contains each completed operation exactly once and each pending operation at most once. For each
    object it must also respect real-time order and be accepted by `model`. The check takes linear time.
    """
    model, history = with_initial_state(model, history), without_unknown_reads(history)
    orders = {identity(name): order.tolist() for name, order in witness.orders}
    if len(orders) < len(witness.orders):
        return "an object appears twice"
    for subhistory, operations in _by_object(history, model).items():
        error = _find_order_error(orders.pop(subhistory, []), operations, model, witness.outside)
        if error is not None:
            return error
    return f"it orders objects that the history does not have: {sorted(map(str, orders))}" if orders else None


def _by_object(history: History, model: Model[Any]) -> Mapping[Any, dict[int, Operation]]:
    subhistories: dict[Any, dict[int, Operation]] = {}
    for operation in history.operations:
        if operation.outcome is not Kind.FAIL:
            subhistory = identity(shard_of(model, _call(model, operation)))
            subhistories.setdefault(subhistory, {})[operation.invocation] = operation
    return subhistories


def _call(model: Model[Any], operation: Operation) -> Call:
    process = operation.process if is_by_process(model) else None
    return Call(operation.action, operation.key, operation.argument, process)


def _find_order_error(
    order: list[int], operations: Mapping[int, Operation], model: Model[Any], outside: Outside
) -> str | None:
    placed = set(order)
    if len(placed) < len(order):
        return "an operation appears twice"
    for index, operation in operations.items():
        if not operation.is_pending and index not in placed:
            return f"it leaves out {operation}"
    states: dict[Any, Any] = {identity(model.initial()): model.initial()}
    values: OutsideValues | None = None
    if outside != "nothing" and is_cell(model):
        values = find_outside_values(
            model, [(_call(model, each), _result(model, each)) for each in operations.values()]
        )
        states.update(values.starts)
    elif outside != "nothing":
        by_end = sorted(operations.values(), key=lambda each: inf if each.ended is None else each.ended)
        calls = [(_call(model, each), _result(model, each)) for each in by_end]
        states.update((identity(state), state) for state in suggested_starts(model, calls))
    latest: Operation | None = None
    for index in order:
        if index not in operations:
            return f"event {index} is not an invocation on this object"
        operation = operations[index]
        if latest is not None and operation.precedes(latest):
            return f"{operation} completed before {latest} was invoked"
        if latest is None or latest.began < operation.began:
            latest = operation
        if values is not None and outside == "anything":
            written = values.external_writes_before(model, _call(model, operation), _result(model, operation))
            states.update((identity(value), value) for value in written)
        is_interrupted = operation.is_pending and operation.ended is not None
        states = (states if is_interrupted else {}) | _next_states(states, operation, model)
        if not states:
            return f"{operation} is not possible at its position"
    return None


def _result(model: Model[Any], operation: Operation) -> Any:
    acks = acknowledgements(model)
    is_implicit_ack = operation.outcome is Kind.OK and implies_acknowledgement(model, operation)
    return acks[operation.action] if is_implicit_ack else operation.result


def _next_states(states: Mapping[Any, Any], operation: Operation, model: Model[Any]) -> dict[Any, Any]:
    """Return the possible next states, keyed by identity."""
    call, result = _call(model, operation), _result(model, operation)
    if (accepts := get_accepts(model)) is not None:
        reached = [after for state in states.values() for after in accepts(state, call, result)]
    else:
        reached = [
            after
            for state in states.values()
            for after, returned in model.step(state, call)
            if operation.is_pending or same(returned, result)
        ]
    return {identity(state): state for state in reached}
