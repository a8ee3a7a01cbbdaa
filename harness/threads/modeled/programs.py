"""Assigns the calls of a model to threads: a few operations per thread, followed by reads of the final state."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from ....histories.coverage import CoverageEntry
from ....impl.node import Rng
from ....specs.model import Call, acknowledgements
from ....specs.objects import Queue
from ....specs.workloads.cell_calls import VALUE_ACTIONS
from ....specs.workloads.cells import calls_for
from ....specs.workloads.derived import KEYED_ACTIONS
from ....specs.workloads.omitted import omitted_actions
from ....specs.workloads.short import ShortPrograms
from ..caller import NumberedCall, Program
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
        return omitted_actions(self.subject.model, self.subject.actions, "pass --call ACTION=METHOD")

    def draw(self, rng: Rng, *, threads: int, operations: int) -> tuple[ThreadOperation, ...]:
        callers = (thread for thread in range(threads) for _ in range(1 + rng.below(operations)))
        return _to_program(*self._programs.draw(rng, callers))

    @property
    def actions(self) -> list[str]:
        return list(self.subject.actions)

    @property
    def fillers(self) -> list[str]:
        """The actions that add an entry to a map, or an element to a container."""
        model = self.subject.model
        if not (KEYED_ACTIONS & model.actions or isinstance(model, Queue)):
            return []
        return [each for each in self.actions if each in acknowledgements(model) and each not in {"cas", "delete"}]

    def build(self, first: Sequence[NumberedCall], racing: Sequence[NumberedCall], observed: Sequence[int]) -> Program:
        """Return the `first` calls, a thread for each `racing` call, and reads of the `observed` keys."""
        cells = calls_for(self.subject.model, self.actions)
        fillers = self.fillers
        operations = []
        for at, (action, number) in enumerate((*first, *racing)):
            call = cells.call(action, self._key(number), at + 1)
            argument = call.argument
            if action in fillers and action not in VALUE_ACTIONS:
                argument = cells.value(at + 1)
            thread = max(0, at - len(first))
            operations.append(ThreadOperation(thread, action, call.key, argument, first=at < len(first)))
        keys = list(dict.fromkeys(map(self._key, observed)))
        taken_max = len(operations) if isinstance(self.subject.model, Queue) else 1
        return (*operations, *_to_program((), self._programs.final_reads(keys, taken_max)))

    @cached_property
    def _programs(self) -> ShortPrograms:
        return _programs_of(self.subject)

    def _key(self, number: int) -> str | None:
        return f"k{number}" if KEYED_ACTIONS & self.subject.model.actions else None


def sequential_programs(subject: Subject) -> Iterator[tuple[ThreadOperation, ...]]:
    """Yield the single-threaded programs."""
    for calls, reads in _programs_of(subject).sequential():
        yield _to_program(((0, call) for call in calls), reads)


def _programs_of(subject: Subject) -> ShortPrograms:
    # The final reads are derived from the steps of transactions, even if the method cannot take them.
    without_argument = (subject.without_argument | subject.lock_actions) - {"txn"}
    return ShortPrograms(subject.model, subject.actions, without_argument, takes_any_call=not subject.bindings)


def _to_program(calls: Iterable[tuple[int, Call]], reads: Iterable[Call]) -> tuple[ThreadOperation, ...]:
    return (
        *(ThreadOperation(thread, call.action, call.key, call.argument) for thread, call in calls),
        *(ThreadOperation(0, read.action, read.key, read.argument, last=True) for read in reads),
    )
