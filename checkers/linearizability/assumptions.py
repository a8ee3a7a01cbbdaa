"""Linearizability of incomplete histories, which omit the initial state or the writes of other clients.

The option `outside` says what the history may omit: "nothing", the initial state ("start"), or "anything".

A refuted object is searched again from every plausible initial state. With "anything", an external client may also
write, before any operation, a value that no recorded operation writes. All values that no result distinguishes are
represented by `UNSEEN`, so the number of initial states is bounded by the number of values read.

This is complete only for *cells*: models such as a register, whose state is the value that they hold. For other models
only the states that the model suggests (`may_begin`) are tried, and a history that they do not explain is undecided.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from typing import Any, Final

import msgspec
import numpy as np

from ...histories.event import Missing
from ...histories.values import Map, Value, identity, to_json
from ...specs.model import Call, Model, append_actions, get_may_begin, is_cell, is_pure, put_by, shown_by
from ..reads_from.relation import Outside
from .prepare import OpSignature, SignatureTable
from .result import StrategyResult
from .subhistory import Subhistory, step_limit
from .transitions import START
lazy from .progress import Progress, Widened
lazy from .search.backend import Backend

UNSEEN: Final = "a value that no operation has seen"
"""Represents all values that an object may hold and that no result shows."""


PRINTABLE_TYPES: Final = frozenset({type(None), bool, int, float, str, tuple, Map})
"""The types of states that a note can print."""


class OutsideValues(msgspec.Struct, frozen=True):
    """The values that a cell may hold without a recorded write, keyed by identity.

    Attributes:
        starts: The possible initial values.
        foreign: The subset that no recorded operation writes.
        has_appends: Whether the history has appends, so that any of these values may be the prefix of a result.
    """

    starts: Mapping[Hashable, Value]
    foreign: Mapping[Hashable, Value]
    has_appends: bool

    def external_writes_before(self, model: Model[Any], call: Call, result: Value | Missing) -> list[Value]:
        """Return the external writes that could affect this operation if they happened just before it."""
        if self.has_appends:
            return list(self.foreign.values())
        wanted = dict.fromkeys(map(identity, (*_mentioned_values(model, call, result), UNSEEN)))
        return [self.foreign[each] for each in wanted if each in self.foreign]


def suggested_starts(model: Model[Any], calls: Sequence[tuple[Call, Value | Missing]]) -> list[Any]:
    """Return the initial states that a non-cell model suggests for these calls and results, given in completion order."""
    rule = get_may_begin(model)
    return [] if rule is None else list(rule(calls))


def find_outside_values(model: Model[Any], calls: Iterable[tuple[Call, Value | Missing]]) -> OutsideValues:
    """Return the values that a cell may hold without a recorded write, given its calls and results."""
    calls_and_results = list(calls)
    mentioned: dict[Hashable, Value] = {identity(None): None}
    for call, result in calls_and_results:
        for value in _mentioned_values(model, call, result):
            mentioned.setdefault(identity(value), value)
    writes = [
        call for call, result in calls_and_results if isinstance(result, Missing) or not is_pure(model, call, result)
    ]
    written = {identity(value) for call in writes for value in put_by(model, call)}
    suffixes = {str(call.argument) for call, _ in calls_and_results if call.action in append_actions(model)} - {""}
    worklist = [value for value in mentioned.values() if isinstance(value, str)] if suffixes else []
    sizes = sorted({*map(len, suffixes)})
    while worklist:
        value = worklist.pop()
        for size in sizes:
            if value[-size:] in suffixes:
                written.add(identity(value))
                prefix = value[:-size]
                if identity(prefix) not in mentioned:
                    mentioned[identity(prefix)] = prefix
                    worklist.append(prefix)
    mentioned[identity(UNSEEN)] = UNSEEN
    return OutsideValues(
        mentioned, {key: value for key, value in mentioned.items() if key not in written}, bool(suffixes)
    )


def _mentioned_values(model: Model[Any], call: Call, result: Value | Missing) -> tuple[Value, ...]:
    """Return the values that an operation returned or, like a compare-and-set, expected."""
    returned = () if isinstance(result, Missing) else shown_by(model, call, result)
    return (*returned, *call.argument) if isinstance(call.argument, tuple) else returned


class Assumptions(msgspec.Struct):
    """The assumptions about an incomplete history that the results depend on.

    Attributes:
        outside: What the history may omit.
        starts: The possible initial state codes of each subhistory that was searched again, by index.
        started_as: The objects whose initial value differs from the model's, each with that value.
        foreign: The number of results that show an external write.
        notes: Notes about assumed initial states that cannot be printed as values.
        undecided_reason: Why the verdict must be undecided, or "".
    """

    outside: Outside = "nothing"
    starts: dict[int, Sequence[int]] = {}
    started_as: list[tuple[Value, Value]] = []
    foreign: int = 0
    notes: tuple[str, ...] = ()
    undecided_reason: str = ""


class AssumptionSearch:
    """Retries refuted subhistories under weaker assumptions. `decide` runs the strategies on one widened object."""

    def __init__(
        self,
        signatures: SignatureTable,
        backend: Backend,
        outside: Outside,
        steps_max: int | None,
        decide: Callable[[Progress], StrategyResult],
    ) -> None:
        self._decide = decide
        self._signatures, self._backend, self._outside, self._steps_max = signatures, backend, outside, steps_max
        self.assumptions = Assumptions(outside)

    def search(self, at: int, subhistory: Subhistory, refutation: StrategyResult) -> StrategyResult:
        """Return the new result for the subhistory at index `at`, which is refuted by itself."""
        if not is_cell(self._signatures.model):
            return self._search_suggested(subhistory, refutation)
        distinct = [self._signatures[code] for code in dict.fromkeys(subhistory.signature.tolist())]
        values = find_outside_values(
            self._signatures.model, [(signature.call, signature.result) for signature in distinct]
        )
        transitions = self._backend.transitions
        starts = tuple(dict.fromkeys((*START, *map(transitions.code, values.starts.values()))))
        self.assumptions.starts[at] = starts
        if self._outside == "anything":
            result = self._search_with_external_writes(subhistory, starts, values)
            if not result.refuted:
                return result
        result = self._search_widened(subhistory, "start", transitions, starts)
        if result.order is not None:
            self._note_start(subhistory, result, starts)
        return result

    def _search_suggested(self, subhistory: Subhistory, refutation: StrategyResult) -> StrategyResult:
        """Search from the initial states that the model suggests."""
        by_end = (
            self._signatures[signature]
            for signature in subhistory.signature[np.argsort(subhistory.ended, kind="stable")].tolist()
        )
        states = suggested_starts(self._signatures.model, [(signature.call, signature.result) for signature in by_end])
        starts = tuple(dict.fromkeys(map(self._backend.transitions.code, states)))
        if starts:
            steps_max = step_limit(subhistory, self._steps_max)
            result = self._backend.search_by(self._backend.transitions, starts, subhistory, steps_max=steps_max)
            if result.order is not None:
                self._note_start(subhistory, result, starts)
                return result
        omission = "another initial state" if self._outside == "start" else "unrecorded operations"
        self.assumptions.undecided_reason = (
            "not applicable: the history by itself is not linearizable, and the search cannot determine whether "
            f"{omission} would explain it"
        )
        return msgspec.structs.replace(refutation, outcome="upheld", order=())

    def _search_with_external_writes(
        self, subhistory: Subhistory, starts: Sequence[int], values: OutsideValues
    ) -> StrategyResult:
        """Search with external writes: first of values that no recorded operation writes, then of any value that was read."""
        step = _ExternalWrites(self._backend.transitions, self._signatures, values)
        result = self._search_widened(subhistory, "anything", step, starts)
        if result.order is not None:
            self.assumptions.foreign += step.count_external_writes(result.order, subhistory)
        if not result.refuted or result.stuck_at is None:
            return result
        stuck = self._signatures[int(subhistory.signature[result.stuck_at])]
        retried = self._search_with(
            _ExternalWrites(
                self._backend.transitions, self._signatures, msgspec.structs.replace(values, foreign=values.starts)
            ),
            subhistory,
            starts,
        )
        if retried.order is not None and not self.assumptions.undecided_reason:
            self.assumptions.undecided_reason = f"unless a client outside this history wrote {self._format_value_read(stuck)} again, no order explains these operations"
        return retried

    def _search_widened(self, part: Subhistory, outside: Outside, step: Any, starts: Sequence[int]) -> StrategyResult:
        widened = Widened(outside, step, starts, step.pure(part) if isinstance(step, _ExternalWrites) else None)
        return self._decide(Progress(part, self._signatures, self._backend, step_limit(part, self._steps_max), widened))

    def _search_with(self, step: _ExternalWrites, subhistory: Subhistory, starts: Sequence[int]) -> StrategyResult:
        steps_max = step_limit(subhistory, self._steps_max)
        return self._backend.search_by(step, starts, subhistory, steps_max=steps_max, pure=step.pure(subhistory))

    def _format_value_read(self, signature: OpSignature) -> str:
        values = (
            ()
            if isinstance(signature.result, Missing)
            else shown_by(self._signatures.model, signature.call, signature.result)
        )
        return to_json(values[0]) if values else "an earlier value"

    def _note_start(self, subhistory: Subhistory, result: StrategyResult, starts: Sequence[int]) -> None:
        """Record the initial state from which the order is valid. A wrong state usually fails at the first operation."""
        transitions = self._backend.transitions
        signatures = [] if result.order is None else subhistory.signature[list(result.order)].tolist()
        for start in starts:
            states = {start}
            for signature in signatures:
                states = {after for state in states for after in transitions(state, signature)}
                if not states:
                    break
            if states:
                initial = transitions.state(start)
                if type(initial) not in PRINTABLE_TYPES:
                    self.assumptions.notes = ("the initial state is assumed to differ from the model's",)
                elif start not in START and initial is not UNSEEN:
                    self.assumptions.started_as.append((subhistory.name, initial))
                return


class _ExternalWrites:
    """The transitions of an object that external clients also write to."""

    def __init__(
        self, transitions: Callable[[int, int], tuple[int, ...]], signatures: SignatureTable, values: OutsideValues
    ) -> None:
        self._transitions: Any = transitions
        self._signatures, self._values = signatures, values
        self._cache: dict[int, tuple[int, ...]] = {}

    def __call__(self, state: int, signature: int) -> tuple[int, ...]:
        """Return the possible next states, with or without an external write before the operation."""
        return tuple(dict.fromkeys((*self._transitions(state, signature), *self.after_external_write(signature))))

    def after_external_write(self, signature: int) -> tuple[int, ...]:
        """Return the states that the operation leads to directly after an external write."""
        states = self._cache.get(signature)
        if states is None:
            operation = self._signatures[signature]
            external_values = self._values.external_writes_before(
                self._signatures.model, operation.call, operation.result
            )
            codes = [self._transitions.code(value) for value in external_values]
            states = tuple(dict.fromkeys(after for code in codes for after in self._transitions(code, signature)))
            self._cache[signature] = states
        return states

    def pure(self, subhistory: Subhistory) -> dict[int, bool]:
        """Return which signatures of the subhistory never change the state, even with external writes."""
        pure = self._signatures.pure
        return {code: pure[code] and not self.after_external_write(code) for code in subhistory.signature.tolist()}

    def count_external_writes(self, order: Iterable[int], subhistory: Subhistory) -> int:
        """Return how many operations in `order` need an external write."""
        states, count = set(START), 0
        for signature in subhistory.signature[list(order)].tolist():
            after = {after for state in states for after in self._transitions(state, signature)}
            count += not after
            states = after or set(self.after_external_write(signature))
        return count
