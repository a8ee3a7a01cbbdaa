"""Decides levels of one table with either backend."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from ... import native
from .levels import Level
from .result import LevelResult, Witness
from .table import Table
lazy from .reference.reads import Observations
lazy from .reference.search import solve

NATIVE_STEPS_MIN: Final = 300_000_000
NATIVE_STEPS_PER_MICRO_OPERATION: Final = 2_000
PURE_STEPS_MAX: Final = 20_000_000


def default_step_limit(table: Table, *, uses_core: bool) -> int:
    """Return the step limit of one level."""
    return NATIVE_STEPS_MIN + NATIVE_STEPS_PER_MICRO_OPERATION * len(table.kind) if uses_core else PURE_STEPS_MAX


class RepeatedValue(NamedTuple):
    """A register value with several possible sources, and the transactions whose reads of it the table skips."""

    key: int
    is_initial: bool
    writers: list[int]
    readers: list[int]


@dataclass
class Solver:
    """A table in which every value that was read has one source, with the work that its levels share."""

    table: Table
    uses_core: bool
    _prepared: dict[bool, Any] = field(default_factory=dict)

    def solve(self, level: Level, steps_max: int, repeated: Sequence[RepeatedValue] = ()) -> LevelResult:
        """Decide a level. With `repeated`, which needs the Rust core, only propose an order that also suits those reads."""
        is_dirty = level.allows_dirty_reads
        if self.uses_core and native.core is not None:
            if is_dirty not in self._prepared:
                self._prepared[is_dirty] = native.core.IsolationSolver(self.table.columns(), is_dirty)
            order, core, steps = self._prepared[is_dirty].decide(
                level.rule, level.has_sessions, level.has_real_time, min(steps_max, 2**63), [*repeated]
            )
            return LevelResult(Witness(*order) if order else None, frozenset(core), steps)
        if is_dirty not in self._prepared:
            self._prepared[is_dirty] = Observations(self.table, allows_dirty_reads=is_dirty)
        return solve(self._prepared[is_dirty], level, steps_max)
