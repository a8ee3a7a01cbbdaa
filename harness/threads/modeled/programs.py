"""Assigns the calls of a model to threads: a few operations per thread, followed by reads of the final state."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from ....histories.coverage import CoverageEntry
from ....impl.node import Rng
from ....specs.model import Call
from ....specs.workloads.short import ShortPrograms
from ..plan import ThreadOperation
from .subject import Subject


@dataclass(frozen=True)
class ModelPrograms:
    """Implements `ProgramSource` for a model."""

    subject: Subject

    @property
    def calls(self) -> dict[str, str]:
        names = {action: binding.name for action, binding in self.subject.bindings.items() if binding.name != action}
        return {each: f"{each} as {names[each]}" if each in names else each for each in self.subject.actions}

    @property
    def entries(self) -> list[CoverageEntry]:
        reason = f"{self.subject.name} has no method for it"
        return [
            CoverageEntry(
                kind="action",
                name=each,
                treatment="ignored",
                reason=reason,
                remedy=f"name one with --call {each}=METHOD",
            )
            for each in sorted(self.subject.model.actions.difference(self.subject.actions))
        ]

    def draw(self, rng: Rng, *, threads: int, operations: int) -> tuple[ThreadOperation, ...]:
        callers = (thread for thread in range(threads) for _ in range(1 + rng.below(operations)))
        return _to_program(*_programs_of(self.subject).draw(rng, callers))


def sequential_programs(subject: Subject) -> Iterator[tuple[ThreadOperation, ...]]:
    """Yield the single-threaded programs."""
    for calls, reads in _programs_of(subject).sequential():
        yield _to_program(((0, call) for call in calls), reads)


def _programs_of(subject: Subject) -> ShortPrograms:
    return ShortPrograms(subject.model, subject.actions, subject.without_argument)


def _to_program(calls: Iterable[tuple[int, Call]], reads: Iterable[Call]) -> tuple[ThreadOperation, ...]:
    return (
        *(ThreadOperation(thread, call.action, call.key, call.argument) for thread, call in calls),
        *(ThreadOperation(0, read.action, read.key, read.argument, last=True) for read in reads),
    )
