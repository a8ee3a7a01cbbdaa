"""Backends of the search: the Rust core and the Python fallback. Both return the same result in the same steps."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Sequence
from contextlib import suppress
from types import ModuleType
from typing import Any

from msgspec.structs import replace

from .... import native
from ....histories.columnar.columns import SHORT_COLUMN_MAX, distinct_numbers
from ....histories.errors import UsageError
from ....specs.consistency.lattice import Contradiction
from ..prepare import Prepared, SignatureTable
from ..result import StrategyResult
from ..subhistory import Subhistory, step_limit
from ..transitions import ENTRY_BYTES, MEMORY_MAX, START, Purity, Transition, Transitions
from .algorithm import INVALID_ORDER, search
from .cells import OP_KINDS, Cells

Jobs = Sequence[tuple[Subhistory, int]]
"""Subhistories, each with its step limit."""


class Backend(ABC):
    """Searches subhistories for linearizations.

    Attributes:
        core: The Rust core, or None for the Python fallback.
        transitions: The model's memoized transitions.
    """

    core: ModuleType | None = None

    def __init__(self, signatures: SignatureTable, memory_max: int | None = None) -> None:
        # Configurations, the states of a search, and the states for its explanation get a third of the memory each.
        self._signatures, self._memory_share = signatures, None if memory_max is None else memory_max // 3
        self.transitions = self._new_transitions()

    def _new_transitions(self) -> Transitions:
        return Transitions(self._signatures, MEMORY_MAX if self._memory_share is None else self._memory_share)

    def cap_steps(self, steps_max: int) -> int:
        """Return `steps_max`, reduced to the number of configurations that fit in the memory limit."""
        return steps_max if self._memory_share is None else min(steps_max, self._memory_share // ENTRY_BYTES)

    def search(self, subhistories: Sequence[Subhistory], *, steps_max: int | None = None) -> list[StrategyResult]:
        """Search each subhistory, in at most `steps_max` steps each."""
        return self.search_within([(subhistory, step_limit(subhistory, steps_max)) for subhistory in subhistories])

    def search_within(self, jobs: Jobs) -> list[StrategyResult]:
        """Search each subhistory within its own step limit."""
        step = self._new_transitions()
        results = self._run(
            step, START, [(subhistory, self.cap_steps(steps)) for subhistory, steps in jobs], self._signatures.pure
        )
        return [_undecided_if_full(each, step) for each in results]

    def search_by(
        self,
        step: Transition,
        starts: Sequence[int],
        subhistory: Subhistory,
        *,
        steps_max: int,
        pure: Purity | None = None,
    ) -> StrategyResult:
        """Search with custom transitions, from any of the state codes `starts`.

        `pure` marks the signatures that never change the state. By default the model decides.
        """
        (result,) = self._run(
            step, starts, [(subhistory, self.cap_steps(steps_max))], self._signatures.pure if pure is None else pure
        )
        return _undecided_if_full(result, self.transitions)

    @abstractmethod
    def _run(self, step: Transition, starts: Sequence[int], jobs: Jobs, pure: Purity) -> list[StrategyResult]: ...


class PythonBackend(Backend):
    """The search in Python."""

    def _run(self, step: Transition, starts: Sequence[int], jobs: Jobs, pure: Purity) -> list[StrategyResult]:
        return [search(subhistory, pure, step, starts, steps_max=steps_max) for subhistory, steps_max in jobs]


class RustBackend(Backend):
    """The search in the Rust core. Cells and sums run there; other models are called once per distinct transition."""

    core: ModuleType

    def __init__(self, core: ModuleType, signatures: SignatureTable, memory_max: int | None = None) -> None:
        super().__init__(signatures, memory_max)
        self.core = core
        self._cells = Cells(signatures) if type(signatures.model) in OP_KINDS and memory_max is None else None

    def search_within(self, jobs: Jobs) -> list[StrategyResult]:
        """Search each subhistory within its own step limit."""
        if jobs and self._memory_share is None:  # the core's own objects do not track their memory
            arguments = [subhistory.for_core(steps) for subhistory, steps in jobs], self._signatures.pure
            if (cells := self._cells) is not None:
                outputs = self.core.search_cells(*arguments, cells.signatures(), cells.cell, cells.texts())
                return [_to_result(each) for each in outputs]
            if (sums := self._signatures.as_sums()) is not None:
                with suppress(OverflowError):  # a number is too large for the core
                    return [_to_result(each) for each in self.core.search_sums(*arguments, *sums)]
        return super().search_within(jobs)

    def _run(self, step: Transition, starts: Sequence[int], jobs: Jobs, pure: Purity) -> list[StrategyResult]:
        if isinstance(pure, list) and (len(jobs) != 1 or len(pure) <= SHORT_COLUMN_MAX):
            columns = [subhistory.for_core(steps) for subhistory, steps in jobs]
            return [_to_result(each) for each in self.core.search_model(columns, pure, starts, step)]
        # The core copies `pure`, so the search of one object passes only that object's signatures.
        ((part, steps),) = jobs
        used = distinct_numbers(part.signature)
        columns = [(used.searchsorted(part.signature), part.began, part.ended, steps)]
        codes = used.tolist()
        outputs = self.core.search_model(
            columns, [pure[code] for code in codes], starts, lambda state, at: step(state, codes[at])
        )
        return [_to_result(each) for each in outputs]


def _to_result(output: tuple[Any, ...]) -> StrategyResult:
    """Convert the core's output. For an order, `decided` says whether the core's replay accepted it."""
    order, steps, stuck_at, decided, states = output
    if order is None:
        return StrategyResult(
            outcome="refuted" if decided else "undecided", steps=steps, stuck_at=stuck_at, stuck_states=states
        )
    if not decided:
        raise Contradiction(INVALID_ORDER)
    return StrategyResult(outcome="upheld", steps=steps, order=order)


def _undecided_if_full(result: StrategyResult, step: Transitions) -> StrategyResult:
    return replace(result, outcome="undecided") if step.is_full and result.refuted else result


def select_backend(case: Prepared, name: str | None, memory_max: int | None = None) -> Backend:
    """Return the backend called `name`, or the active backend if `name` is None.

    Raises:
        UsageError: The name is unknown, or the Rust core is unavailable.
    """
    name = native.ENGINE if name is None else name
    if name not in {"native", "pure"}:
        raise UsageError(f"engine must be native or pure, got {name!r}")
    if name == "pure":
        return PythonBackend(case.signatures, memory_max)
    if native.core is None:
        raise UsageError(
            "the Rust core is not built, or UPHELD_ENGINE=pure disables it; build it, or use the pure engine"
        )
    return RustBackend(native.core, case.signatures, memory_max)
