"""Finding out from a model which operations update an object, and which results reveal its state.

An operation that the model declares pure only observes. Any other is tried on sample states, so that a model needs no
optional member: it observes unless it is an update that gives the same result in all of them, as a write does.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import cached_property, lru_cache
from itertools import islice
from typing import Any, Final

import numpy as np

from ...histories.columnar.columns import SHORT_COLUMN_MAX
from ...histories.columnar.pairing import operations
from ...histories.event import MISSING, Missing, Operation
from ...histories.history import History
from ...histories.values import Value, identity, same
from ...specs.initial_state import with_initial_state
from ...specs.model import (
    Call,
    Model,
    acknowledgements,
    cells_capacity,
    get_accepts,
    get_touches,
    implies_acknowledgement,
    is_by_process,
    is_pure,
    observing_actions,
    put_by,
    returns_flag,
    shard_of,
    shown_by,
)
from ...specs.objects.base import BuiltinModel
from ...specs.objects.multi_register import MultiRegister
from ..effects import ActionEffects, Effect, Effects, KeyedValues
from .prepare import OpSignature, Prepared, call_of
from .subhistory import NEVER

SAMPLE_CALLS_MAX: Final = 30
"""Maximum number of calls that are applied to generate sample states."""


def count_informative_results(case: Prepared) -> list[int]:
    """Return, for each subhistory, the number of results that would have been different in some other state."""
    if not case.subhistories:
        return []
    effects = ModelEffects(case.model, islice(case.signatures, SAMPLE_CALLS_MAX))
    acks = acknowledgements(case.model)

    def reveals_state(signature: OpSignature, *, pure: bool) -> bool:
        if isinstance(signature.result, Missing) or signature.optional:
            return False
        return pure or acks.get(signature.call.action) is not None or effects.observes(signature.call, signature.result)

    pairs = zip(case.signatures, case.signatures.pure, strict=True)
    is_informative = np.array([reveals_state(signature, pure=pure) for signature, pure in pairs], dtype=np.bool_)
    return [
        int(np.count_nonzero(is_informative[subhistory.signature] & (subhistory.ended != NEVER)))
        for subhistory in case.subhistories
    ]


def unread_notes(counts: Sequence[int]) -> tuple[str, ...]:
    """Return a note about the objects that were never read, if there are any."""
    unread = counts.count(0)
    if not unread:
        return ()
    return (f"{unread} of {len(counts)} keys were never read: nothing is proven about them",)


def effects_of(model: Model[Any] | None, history: History, *, is_set_up: bool = False) -> Effects | None:
    """Return the effects of a history's operations, or None if the model is not about updates.

    Args:
        model: The model, or None for the standard actions of registers, sets and transactions.
        history: The history.
        is_set_up: Whether `with_initial_state` was already applied to the model.
    """
    if model is None or (isinstance(model, MultiRegister) and model.actions == {"txn"}):
        return ActionEffects(is_null_unknown=history.header.nil_read == "unknown")
    if {*model.actions} <= {*observing_actions(model)}:
        return None
    total = len(history.pairing)
    step = total // SAMPLE_CALLS_MAX + 1
    if total <= SHORT_COLUMN_MAX:  # the count of the evidence needs all of them anyway
        sample = history.operations[::step]
    else:
        sample = operations(history.columns, history.pairing.take(np.arange(0, total, step)))
    model = model if is_set_up else with_initial_state(model, history)
    return ModelEffects(model, (OpSignature(call_of(model, each), each.result) for each in sample))


class ModelEffects:
    """The effects of operations according to a model, which is tried on the states that `sample` leads to."""

    def __init__(self, model: Model[Any], sample: Iterable[OpSignature]) -> None:
        self._model, self._sample = model, [*dict.fromkeys(sample)]
        self._step = lru_cache(typed=True)(lambda state, call: [*model.step(state, call)])
        self._touches, self._acks = get_touches(model), acknowledgements(model)
        self._is_cache = bool(cells_capacity(model))
        self._constants: dict[tuple[str, bool], Value | Missing] = {}
        self._changing: dict[tuple[str, Value | Missing], bool] = {}

    def of(self, operation: Operation, /) -> Effect:
        call, result = call_of(self._model, operation), self._result(operation)
        if self._only_observes(call, result):
            return Effect.on(self._key(call), updates=False, observes=True)
        observes = self.observes(call, result)
        return Effect.on(self._key(call), updates=not observes or self._updates(call, result), observes=observes)

    def written(self, update: Operation, /) -> KeyedValues:
        call = call_of(self._model, update)
        return [(self._key(call), each) for each in put_by(self._model, call)]

    def returned(self, observation: Operation, /) -> KeyedValues:
        call = call_of(self._model, observation)
        return [(self._key(call), each) for each in shown_by(self._model, call, self._result(observation))]

    def observes(self, call: Call, result: Value) -> bool:
        """Return whether some state would have made the result different or impossible."""
        kind = call.action, result is None
        if kind not in self._constants:
            self._constants[kind] = result if self._is_constant(call, result) else MISSING
        constant = self._constants[kind]
        return isinstance(constant, Missing) or not (same(result, constant) or same(result, call.argument))

    def _only_observes(self, call: Call, result: Value) -> bool:
        if call.action in observing_actions(self._model) or is_pure(self._model, call, result):
            return True
        return self._touches is not None and all(each.left is MISSING for each in self._touches(call, result))

    def _key(self, call: Call) -> Hashable:
        key: Hashable = identity(call.key if self._is_cache else shard_of(self._model, call))
        return key

    def _result(self, operation: Operation) -> Value:
        if operation.action in self._acks and implies_acknowledgement(self._model, operation):
            return self._acks[operation.action]
        return None if isinstance(operation.result, Missing) else operation.result

    def _is_constant(self, call: Call, result: Value) -> bool:
        """Return whether the operation is an update that gives this result in all sample states, also if repeated."""
        if is_by_process(self._model) and returns_flag(self._model, call.action):
            return False  # the sample may lack a state in which another process holds the lock
        if result is not None and same(result, call.argument):  # it may be the state, as a proposal that won is
            others = (each.call for each in self._sample if each.call.action == call.action)
            if get_accepts(self._model) is not None or all(same(each.argument, result) for each in others):
                return False
        states = [*self._states, *self._after(self._states[0], call, result)[-1:]]
        if result is None or call.action in acknowledgements(self._model):
            # If the model raises, a check ends with an error, so the acknowledgement could not have been refuted.
            states = [state for state in states if self._try_call(state, call, result) is not None]
        if not all(self._must_return(state, call, result) for state in states):
            return False
        return not states or call.action in acknowledgements(self._model) or self._changes(states, call, result)

    def _must_return(self, state: Any, call: Call, result: Value) -> bool:
        if not self._after(state, call, result):
            return False
        return get_accepts(self._model) is not None or all(same(each, result) for _, each in self._step(state, call))

    def _updates(self, call: Call, result: Value) -> bool:
        """Return whether an observation also updates. A miss does not: it fits the initial state and keeps it."""
        if not isinstance(self._model, BuiltinModel) and call.action not in acknowledgements(self._model):
            return False  # a user's model has not declared it an update
        kind = call.action, result if isinstance(result, bool | None) else MISSING
        if kind not in self._changing:
            is_possible = any(self._after(state, call, result) for state in self._states)
            is_declared = result is not False and call.action in acknowledgements(self._model)
            self._changing[kind] = is_declared or self._changes(self._states, call, result if is_possible else MISSING)
        return self._changing[kind] and self._after(self._states[0], call, result) != self._states[:1]

    def _changes(self, states: Iterable[Any], call: Call, result: Value | Missing) -> bool:
        return any(identity(new) != identity(old) for old in states for new in self._after(old, call, result))

    def _after(self, state: Any, call: Call, result: Value | Missing) -> list[Any]:
        return self._try_call(state, call, result) or []

    def _try_call(self, state: Any, call: Call, result: Value | Missing) -> list[Any] | None:
        """Return the states that can follow a call with this result, or None if the model raises an exception."""
        try:
            if (accepts := get_accepts(self._model)) is not None:
                return [*accepts(state, call, result)]
            return [new for new, each in self._step(state, call) if isinstance(result, Missing) or same(each, result)]
        except Exception:  # noqa: BLE001  # a model need not handle a state that the history does not reach
            return None

    @cached_property
    def _states(self) -> list[Any]:
        return [*{identity(each): each for each in self._sample_states()}.values()]

    def _sample_states(self) -> Iterator[Any]:
        """Yield the initial state, and the states reached by applying the sample in turn."""
        state = self._model.initial()
        yield state
        for signature in self._sample:
            if after := self._after(state, signature.call, MISSING):
                state = after[-1]
                yield state
            if get_accepts(self._model) is not None:  # for such a model, the state depends on the result
                yield from self._after(state, signature.call, signature.result)
