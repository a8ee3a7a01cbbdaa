"""The calls of short programs, each of which runs on a new object. They contend for very few keys and elements."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import count, islice
from typing import Any, Final

from ...histories.values import Value
from ..model import Call, Model, acknowledgements
from . import Workload, workload_class, workload_for
from .base import FILLED_SIZE_MAX
from .cell_calls import VALUE_ACTIONS, CellCalls, Draws
from .cells import SHARED_KEYS, calls_for
from .derived import KEYED_ACTIONS, DerivedArguments, DerivedWorkload
from .planning import planned_calls, planned_final_reads, planned_opening

REPEATS_EVERY: Final = 3
"""One in this many programs has only two different arguments, if the workload may repeat them."""

BURST: Final = 16
"""The number of values added without removing any, to learn how a full object rejects them."""


@dataclass(frozen=True)
class ShortPrograms:
    """Generates the calls and final reads of programs.

    Attributes:
        without_argument: The actions that get no value.
        takes_any_call: Whether a function receives each `Call`, so that it need not fit the parameters of a method.
    """

    model: Model[Any]
    actions: Sequence[str]
    without_argument: frozenset[str] = frozenset()
    takes_any_call: bool = False

    def draw(self, rng: Draws, callers: Iterator[int]) -> tuple[list[tuple[int, Call]], list[Call]]:
        """Return a call for each of the callers, and the final reads. Values are unique, unless the workload repeats them."""
        if workload := self._needed_workload():
            drawn = list(zip(list(callers), planned_calls(workload, rng.below), strict=False))
            return drawn, planned_final_reads(workload, [call for _, call in drawn])
        keys, cells = self._keys(rng.below), calls_for(self.model, self.actions)
        has_repeats = self._arguments.may_repeat and rng.below(REPEATS_EVERY) == 0
        drawn = []
        for position, caller in enumerate(callers, 1):
            number = 1 + rng.below(2) if has_repeats else position
            drawn.append((caller, self._call(cells, rng.choice(self.actions), rng.choice(keys), number)))
        return drawn, list(self.final_reads(keys, len(drawn)))

    def sequential(self) -> Iterator[tuple[list[Call], list[Call]]]:
        """Yield calls and final reads for one caller: every action in turn, the opening, and a burst of additions."""
        if workload := self._needed_workload():
            numbers = count()
            calls = list(islice(planned_calls(workload, lambda limit: next(numbers) // 3 % limit), BURST))
            yield calls, planned_final_reads(workload, calls)
            yield from self._opening()
            return
        adds = [action for action in self.actions if action in acknowledgements(self.model)]
        reads = [action for action in self.actions if action not in adds]
        yield self._in_order([*adds, *reads] * 2)
        yield from self._opening()
        yield self._in_order(adds * BURST)

    def _opening(self) -> Iterator[tuple[list[Call], list[Call]]]:
        """Yield the workload's opening. The call that blocks on a full object ends a program of its own."""
        is_derived = workload_class(self.model, frozenset(self.actions)) is DerivedWorkload
        if is_derived and not (self.takes_any_call and hasattr(self.model, "call_mix")):
            return  # the arguments would be guesses, or structures that methods need not understand
        workload = workload_for(self.model, self.actions)
        workload.may_repeat = True
        workload.has_few_steps = True
        opening = planned_opening(workload, clients=1)
        calls = [self._fit(call) for _, call in opening.calls if workload.suits_short_program(call)]
        # Without faults, the reads of the older keys show an eviction at far less cost than those of the fillers.
        reads = planned_final_reads(workload, [call for call in calls if not workload.is_filler(call)])
        yield calls, [self._fit(read) for read in reads]
        if 0 < workload.size <= FILLED_SIZE_MAX:
            for _, call in planned_opening(workload_for(self.model, self.actions)).skipped[:1]:
                yield self._in_order([call.action] * (workload.size + 1))

    def _fit(self, call: Call) -> Call:
        return Call(call.action, call.key) if call.action in self.without_argument else call

    def final_reads(self, keys: Sequence[Value], taken_max: int) -> Iterator[Call]:
        """Yield reads of the final state of an object with at most `taken_max` elements."""
        for key in keys:
            for action in self.actions:
                yield from self._arguments.short_reads(action, key, taken_max)

    def _needed_workload(self) -> Workload | None:
        """Return a new workload if the programs consist of its steps, as for offsets, accounts and transactions."""
        kind = workload_class(self.model, frozenset(self.actions))
        return workload_for(self.model, self.actions) if kind.is_plannable and kind.has_short_steps else None

    def _keys(self, below: Callable[[int], int]) -> Sequence[Value]:
        return SHARED_KEYS[: 1 + below(2)] if KEYED_ACTIONS & self.model.actions else (None,)

    def _in_order(self, actions: Sequence[str]) -> tuple[list[Call], list[Call]]:
        keys, cells = self._keys(lambda _: 0), calls_for(self.model, self.actions)
        calls = [self._call(cells, action, keys[0], number) for number, action in enumerate(actions, 1)]
        return calls, list(self.final_reads(keys, len(calls)))

    def _call(self, cells: CellCalls, action: str, key: Value, number: int) -> Call:
        if (argument := self._arguments.short_argument(action, number)) is not None:
            return Call(action, key, argument)
        if action != "cas" and (action not in acknowledgements(self.model) or action in self.without_argument):
            return Call(action, key)
        if action in VALUE_ACTIONS or action == "delete":
            return cells.call_or_mismatch(action, key, number)
        return Call(action, key, cells.value(number))

    @cached_property
    def _arguments(self) -> Workload:
        """The workload that supplies the arguments and the final reads."""
        actions = frozenset(self.actions)
        if actions <= workload_class(self.model, actions).known_actions:
            return workload_for(self.model, actions)
        return DerivedArguments(self.model, actions, self.without_argument)
