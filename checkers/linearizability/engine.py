"""Who searches: the native core where it is there, or its twin; both give the same answer after the same steps."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from contextlib import suppress
from types import ModuleType
from typing import Any, Final

from msgspec.structs import replace

from ... import native
from ...histories.errors import UsageError
from ...specs.consistency.lattice import Contradiction
from .beam.evictions import Timetable, sweep_cache
from .beam.retreats import Swept
from .beam.sums import Postings, are_small, sweep_sums
from .cells import DEEDS, Cells
from .prepare import Forms, Integers, Prepared, Shard
from .repair import FormFacts, Repaired, repair
from .search import Found, Transition, search
from .transitions import ENTRY_BYTES, MEMORY_MAX, START, Transitions

STEPS_MAX: Final = 10_000_000
"""Configurations that may be looked at per shard where nobody says otherwise; more only for very long shards."""


class Searcher(ABC):
    """Searches shards for linearizations.

    Attributes:
        transitions: the model by codes.
    """

    def __init__(self, forms: Forms, memory_max: int | None = None) -> None:
        self._forms, self._share = forms, None if memory_max is None else memory_max // 3
        """A third each for configurations, for the states of a search, and for those that are kept for its story."""
        self.transitions = self._new_transitions()

    def _new_transitions(self) -> Transitions:
        return Transitions(self._forms, MEMORY_MAX if self._share is None else self._share)

    def _fitting(self, steps_max: int) -> int:
        """As many of these configurations as there is memory for."""
        return steps_max if self._share is None else min(steps_max, self._share // ENTRY_BYTES)

    def search(self, shards: Sequence[Shard], *, steps_max: int | None = None) -> list[Found]:
        """What is found for each shard, in at most `steps_max` configurations each."""
        return self.search_within([(shard, budget(shard, steps_max)) for shard in shards])

    def search_within(self, shards: Sequence[tuple[Shard, int]]) -> list[Found]:
        """What is found for each shard, in at most so many configurations."""
        step = self._new_transitions()
        found = self._by(step, START, [(shard, self._fitting(steps)) for shard, steps in shards], self._forms.pure)
        return [_open_if_full(each, step) for each in found]

    def search_by(
        self,
        step: Transition,
        starts: Sequence[int],
        shard: Shard,
        *,
        steps_max: int,
        pure: Sequence[bool] | None = None,
    ) -> Found:
        """What is found by other transitions than the model's, from any of some states; states are known by their codes.

        `pure` tells by form what changes no state in which it is possible; by default what does not by the model.
        """
        (found,) = self._by(
            step, starts, [(shard, self._fitting(steps_max))], self._forms.pure if pure is None else pure
        )
        return _open_if_full(found, self.transitions)

    def repair(self, facts: FormFacts, shards: Sequence[tuple[Shard, int]]) -> list[Repaired]:
        """What comes of repairing an order of each shard, in about so many steps; its forms are numbered as the facts are."""
        return self._repair(facts, [(shard, self._fitting(steps)) for shard, steps in shards])

    def _repair(self, facts: FormFacts, shards: Sequence[tuple[Shard, int]]) -> list[Repaired]:
        return [repair(shard, facts, steps) for shard, steps in shards]

    def sweep_cache(self, timetable: Timetable, room: int, steps_max: int) -> Swept:
        """What comes of a beam search of a cache, in about so many steps."""
        return self._sweep_cache(timetable, room, self._fitting(steps_max))

    def _sweep_cache(self, timetable: Timetable, room: int, steps_max: int) -> Swept:
        return sweep_cache(timetable, room, steps_max)

    def sweep_sums(self, shards: Sequence[tuple[Shard, int]]) -> list[Swept] | None:
        """What comes of a beam search of each shard, in about so many steps; None where they are no sums, or too large ones."""
        sums = self._forms.as_sums()
        if sums is None or not are_small(sums[0]):
            return None
        return self._sweep_sums([(shard, self._fitting(steps)) for shard, steps in shards], *sums)

    def _sweep_sums(self, shards: Sequence[tuple[Shard, int]], forms: Postings, count: int) -> list[Swept]:
        return [sweep_sums(shard, forms, count, steps) for shard, steps in shards]

    @abstractmethod
    def _by(
        self, step: Transition, starts: Sequence[int], shards: Sequence[tuple[Shard, int]], pure: Sequence[bool]
    ) -> list[Found]:
        """What these transitions show for each shard, in at most so many configurations."""


class Pure(Searcher):
    """The search in Python."""

    def _by(
        self, step: Transition, starts: Sequence[int], shards: Sequence[tuple[Shard, int]], pure: Sequence[bool]
    ) -> list[Found]:
        return [_proven(search(shard, pure, step, starts, steps_max=steps_max)) for shard, steps_max in shards]


class Native(Searcher):
    """The search in the native core; shipped models run there too, any other is asked once per distinct question."""

    def __init__(self, core: ModuleType, forms: Forms, memory_max: int | None = None) -> None:
        super().__init__(forms, memory_max)
        self._core = core
        self._cells = Cells(forms) if type(forms.model) in DEEDS and memory_max is None else None

    def search_within(self, shards: Sequence[tuple[Shard, int]]) -> list[Found]:
        """What is found for each shard, in at most so many configurations."""
        if shards and self._share is None:  # the core's own objects count no bytes
            asked = _columns(shards), self._forms.pure
            if self._cells is not None:
                return _taken(
                    self._core.search_cells(*asked, self._cells.forms(), self._cells.cell, self._cells.texts())
                )
            if (sums := self._forms.as_sums()) is not None:
                with suppress(OverflowError):  # a number is too large for it
                    return _taken(self._core.search_sums(*asked, *sums))
        return super().search_within(shards)

    def _repair(self, facts: FormFacts, shards: Sequence[tuple[Shard, int]]) -> list[Repaired]:
        told, settings = (facts.table, facts.starts, facts.optional.tolist()), (facts.start, facts.room, facts.reach)
        return [
            Repaired(*each)
            for each in self._core.repair_orders(facts.kind, _columns(shards), told, facts.joins, settings)
        ]

    def _sweep_cache(self, timetable: Timetable, room: int, steps_max: int) -> Swept:
        return Swept(*self._core.sweep_cache(timetable, room, steps_max))

    def _sweep_sums(self, shards: Sequence[tuple[Shard, int]], forms: Postings, count: int) -> list[Swept]:
        return [Swept(*each) for each in self._core.sweep_sums(_columns(shards), forms, count)]

    def _by(
        self, step: Transition, starts: Sequence[int], shards: Sequence[tuple[Shard, int]], pure: Sequence[bool]
    ) -> list[Found]:
        return _taken(self._core.search_model(_columns(shards), pure, starts, step))


def _columns(shards: Sequence[tuple[Shard, int]]) -> list[tuple[Integers, Integers, Integers, int]]:
    return [(shard.form, shard.began, shard.ended, steps_max) for shard, steps_max in shards]


def _taken(answers: Iterable[tuple[Any, ...]]) -> list[Found]:
    return [_proven(Found(*answer)) for answer in answers]


def _proven(found: Found) -> Found:
    """Raises: Contradiction: its order did not hold when it was replayed."""
    if found.order is not None and not found.decided:
        raise Contradiction("the search found an order that the model does not follow")
    return found


def _open_if_full(found: Found, step: Transitions) -> Found:
    return replace(found, decided=False) if step.is_full and found.refuted else found


def budget(shard: Shard, steps_max: int | None) -> int:
    """How many configurations a search of this shard may look at."""
    return max(STEPS_MAX, 8 * len(shard)) if steps_max is None else steps_max


def engine_for(case: Prepared, name: str | None, memory_max: int | None = None) -> Searcher:
    """The engine of that name; None: whichever serves.

    Raises:
        UsageError: there is none of that name, or it is not there.
    """
    name = native.ENGINE if name is None else name
    if name not in {"native", "pure"}:
        raise UsageError(f"the engine is native or pure, not {name!r}")
    if name == "pure":
        return Pure(case.forms, memory_max)
    if native.core is None:
        raise UsageError(
            "the native core is not there, or UPHELD_ENGINE says pure; build it, or ask for the pure engine"
        )
    return Native(native.core, case.forms, memory_max)
