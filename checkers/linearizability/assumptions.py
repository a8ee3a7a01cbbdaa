"""Linearizability of incomplete histories, which omit the initial state or the writes of other clients.

A refuted object is searched again from every plausible initial state. In an excerpt, an external client may also write,
before any operation, a value that no recorded operation writes. All values that no result distinguishes are represented
by `UNSEEN`, so the number of initial states is bounded by the number of values read.

This is complete only for cell models, whose state is the value they hold. For other models only the states that the
model suggests (`may_begin`) are tried, and a history that they do not explain is undecided.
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
from .progress import Progress, Widened
from .result import StrategyResult
from .search.backend import Backend
from .subhistory import Subhistory, step_limit
from .transitions import START

UNSEEN: Final = "a value that no operation has seen"
"""Represents all values that an object may hold and that no result shows."""


PLAIN: Final = frozenset({type(None), bool, int, float, str, tuple, Map})
"""The types of states that a note can print."""


class OutsideValues(msgspec.Struct, frozen=True):
    """The values that a cell may hold without a recorded write, keyed by identity.

    Attributes:
        starts: The possible initial values.
        foreign: The subset that no recorded operation writes.
        grows: Whether the history has appends, so that any of these values may be the prefix of a result.
    """

    starts: Mapping[Hashable, Value]
    foreign: Mapping[Hashable, Value]
    grows: bool

    def before(self, model: Model[Any], call: Call, result: Value | Missing) -> list[Value]:
        """Return the external writes that could affect this operation if they happened just before it."""
        if self.grows:
            return list(self.foreign.values())
        wanted = dict.fromkeys(map(identity, (*_mentioned_values(model, call, result), UNSEEN)))
        return [self.foreign[each] for each in wanted if each in self.foreign]


def suggested_starts(model: Model[Any], calls: Sequence[tuple[Call, Value | Missing]]) -> list[Any]:
    """Return the initial states that a non-cell model suggests for these calls and results, given in completion order."""
    rule = get_may_begin(model)
    return [] if rule is None else list(rule(calls))


def values_of(model: Model[Any], calls: Iterable[tuple[Call, Value | Missing]]) -> OutsideValues:
    """Return the values that a cell may hold without a recorded write, given its calls and results."""
    known = list(calls)
    shown: dict[Hashable, Value] = {identity(None): None}
    for call, result in known:
        for value in _mentioned_values(model, call, result):
            shown.setdefault(identity(value), value)
    writes = [call for call, result in known if isinstance(result, Missing) or not is_pure(model, call, result)]
    written = {identity(value) for call in writes for value in put_by(model, call)}
    ends = {str(call.argument) for call, _ in known if call.action in append_actions(model)} - {""}
    waiting = [value for value in shown.values() if isinstance(value, str)] if ends else []
    while waiting:
        value = waiting.pop()
        for end in ends:
            if value.endswith(end):
                written.add(identity(value))
                rest = value[: -len(end)]
                if identity(rest) not in shown:
                    shown[identity(rest)] = rest
                    waiting.append(rest)
    shown[identity(UNSEEN)] = UNSEEN
    return OutsideValues(shown, {key: value for key, value in shown.items() if key not in written}, bool(ends))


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

    def search(self, at: int, subhistory: Subhistory, alone: StrategyResult) -> StrategyResult:
        """Return the new result for the subhistory at index `at`, which is refuted by itself."""
        if not is_cell(self._signatures.model):
            return self._search_suggested(subhistory, alone)
        distinct = [self._signatures[code] for code in dict.fromkeys(subhistory.signature.tolist())]
        values = values_of(self._signatures.model, [(signature.call, signature.result) for signature in distinct])
        transitions = self._backend.transitions
        starts = tuple(dict.fromkeys((*START, *map(transitions.code, values.starts.values()))))
        self.assumptions.starts[at] = starts
        if self._outside == "anything":
            found = self._search_with_external_writes(subhistory, starts, values)
            if not found.refuted:
                return found
        found = self._search_widened(subhistory, Widened("start", transitions, starts))
        if found.order is not None:
            self._note_start(subhistory, found, starts)
        return found

    def _search_suggested(self, subhistory: Subhistory, alone: StrategyResult) -> StrategyResult:
        """Search from the initial states that the model suggests."""
        by_end = (
            self._signatures[signature]
            for signature in subhistory.signature[np.argsort(subhistory.ended, kind="stable")].tolist()
        )
        states = suggested_starts(self._signatures.model, [(signature.call, signature.result) for signature in by_end])
        starts = tuple(dict.fromkeys(map(self._backend.transitions.code, states)))
        if starts:
            steps_max = step_limit(subhistory, self._steps_max)
            found = self._backend.search_by(self._backend.transitions, starts, subhistory, steps_max=steps_max)
            if found.order is not None:
                self._note_start(subhistory, found, starts)
                return found
        given = "another initial state" if self._outside == "start" else "unrecorded operations"
        self.assumptions.undecided_reason = (
            "not applicable: the history by itself is not linearizable, and the search cannot determine whether "
            f"{given} would explain it"
        )
        return msgspec.structs.replace(alone, outcome="upheld", order=())

    def _search_with_external_writes(
        self, subhistory: Subhistory, starts: Sequence[int], values: OutsideValues
    ) -> StrategyResult:
        """Search with external writes: first of values that no recorded operation writes, then of any value that was read."""
        step = _ExternalWrites(self._backend.transitions, self._signatures, values)
        found = self._search_widened(subhistory, Widened("anything", step, starts, step.pure()))
        if found.order is not None:
            self.assumptions.foreign += step.visits(found.order, subhistory)
        if not found.refuted or found.stuck_at is None:
            return found
        stuck = self._signatures[int(subhistory.signature[found.stuck_at])]
        again = self._by(
            _ExternalWrites(
                self._backend.transitions, self._signatures, msgspec.structs.replace(values, foreign=values.starts)
            ),
            subhistory,
            starts,
        )
        if again.order is not None and not self.assumptions.undecided_reason:
            self.assumptions.undecided_reason = f"unless a client outside this history wrote {self._seen(stuck)} again, no order explains these operations"
        return again

    def _search_widened(self, subhistory: Subhistory, widened: Widened) -> StrategyResult:
        return self._decide(
            Progress(subhistory, self._signatures, self._backend, step_limit(subhistory, self._steps_max), widened)
        )

    def _by(self, step: _ExternalWrites, subhistory: Subhistory, starts: Sequence[int]) -> StrategyResult:
        steps_max = step_limit(subhistory, self._steps_max)
        return self._backend.search_by(step, starts, subhistory, steps_max=steps_max, pure=step.pure())

    def _seen(self, signature: OpSignature) -> str:
        seen = (
            ()
            if isinstance(signature.result, Missing)
            else shown_by(self._signatures.model, signature.call, signature.result)
        )
        return to_json(seen[0]) if seen else "an earlier value"

    def _note_start(self, subhistory: Subhistory, found: StrategyResult, starts: Sequence[int]) -> None:
        """Record the initial state from which the order is valid. A wrong state usually fails at the first operation."""
        transitions = self._backend.transitions
        signatures = [] if found.order is None else subhistory.signature[list(found.order)].tolist()
        for start in starts:
            states = {start}
            for signature in signatures:
                states = {after for state in states for after in transitions(state, signature)}
                if not states:
                    break
            if states:
                held = transitions.state(start)
                if type(held) not in PLAIN:
                    self.assumptions.notes = ("the initial state is assumed to differ from the model's",)
                elif start not in START and held is not UNSEEN:
                    self.assumptions.started_as.append((subhistory.name, held))
                return


class _ExternalWrites:
    """The transitions of an object that external clients also write to."""

    def __init__(
        self, transitions: Callable[[int, int], tuple[int, ...]], signatures: SignatureTable, values: OutsideValues
    ) -> None:
        self._transitions: Any = transitions
        self._signatures, self._values = signatures, values
        self._entered: dict[int, tuple[int, ...]] = {}

    def __call__(self, state: int, signature: int) -> tuple[int, ...]:
        """Return the possible next states, with or without an external write before the operation."""
        return tuple(dict.fromkeys((*self._transitions(state, signature), *self.entered(signature))))

    def entered(self, signature: int) -> tuple[int, ...]:
        """Return the states that the operation leads to directly after an external write."""
        found = self._entered.get(signature)
        if found is None:
            operation = self._signatures[signature]
            before = self._values.before(self._signatures.model, operation.call, operation.result)
            codes = [self._transitions.code(value) for value in before]
            found = tuple(dict.fromkeys(after for code in codes for after in self._transitions(code, signature)))
            self._entered[signature] = found
        return found

    def pure(self) -> list[bool]:
        """Return which signatures never change the state, even with external writes."""
        return [pure and not self.entered(signature) for signature, pure in enumerate(self._signatures.pure)]

    def visits(self, order: Iterable[int], subhistory: Subhistory) -> int:
        """Return how many operations in `order` need an external write."""
        states, visits = set(START), 0
        for signature in subhistory.signature[list(order)].tolist():
            after = {after for state in states for after in self._transitions(state, signature)}
            visits += not after
            states = after or set(self.entered(signature))
        return visits
