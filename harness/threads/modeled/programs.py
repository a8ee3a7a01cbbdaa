"""Generates programs for a model: a few operations per thread, followed by reads of the final state."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import count
from typing import Any, Final

from ....histories.coverage import CoverageEntry
from ....impl.node import Rng
from ....specs.model import Call, acknowledgements, is_pure
from ....specs.objects.element_set import ElementSet
from ....specs.objects.log import Log
from ....specs.objects.multi_register import MultiRegister
from ....specs.objects.multiset import Multiset
from ....specs.workloads import plannable_workload, workload_for
from ....specs.workloads.derived import KEYED_ACTIONS
from ....specs.workloads.planning import planned_calls, planned_final_reads
from ..plan import ThreadOperation
from .subject import Subject

KEYS: Final = ("x", "y")

ELEMENTS: Final = (1, 2)
"""The elements of a set or multiset. There are few, so that removals and queries hit elements that were added."""

BURST: Final = 16
"""The number of values added without removing any, to learn how a full object rejects them."""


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
        return _draw(self.subject, rng, threads=threads, operations=operations)


def _draw(subject: Subject, rng: Rng, *, threads: int, operations: int) -> tuple[ThreadOperation, ...]:
    """Generate a program with 1 to `operations` operations per thread. Values are unique, except in sets."""
    if _needs_workload(subject):
        callers = [thread for thread in range(threads) for _ in range(1 + rng.below(operations))]
        return _from_workload(subject, rng.below, callers)
    values = count(1)
    keys = KEYS[: 1 + rng.below(2)] if KEYED_ACTIONS & subject.model.actions else (None,)
    drawn = [
        make_operation(subject, rng.choice(subject.actions), thread, rng.choice(keys), next(values))
        for thread in range(threads)
        for _ in range(1 + rng.below(operations))
    ]
    return (*drawn, *final_reads(subject, keys, len(drawn)))


def _needs_workload(subject: Subject) -> bool:
    """Return whether calls take offsets or transactions, which only the model's workload can supply."""
    return (
        isinstance(subject.model, Log | MultiRegister)
        and plannable_workload(subject.model, subject.actions) is not None
    )


def _from_workload(subject: Subject, below: Callable[[int], int], callers: list[int]) -> tuple[ThreadOperation, ...]:
    """Return a program from the model's workload, with one operation for each thread number in `callers`."""
    workload = workload_for(subject.model, subject.actions)
    drawn = list(zip(callers, planned_calls(workload, below), strict=False))
    reads = planned_final_reads(workload, [call for _, call in drawn])
    return (
        *(ThreadOperation(thread, call.action, call.key, call.argument) for thread, call in drawn),
        *(ThreadOperation(0, read.action, read.key, read.argument, last=True) for read in reads),
    )


def make_operation(subject: Subject, action: str, thread: int, key: str | None, number: int) -> ThreadOperation:
    """Return an operation with the unique value for `number`. A cas expects the preceding value."""
    argument: Any = None
    if _takes_element(subject, action):
        argument = ELEMENTS[number % len(ELEMENTS)]
    elif action == "cas":
        argument = (_value(subject, number - 1), _value(subject, number))
    elif action in acknowledgements(subject.model) and action != "delete" and action not in subject.without_argument:
        argument = _value(subject, number)
    return ThreadOperation(thread, action, key, argument)


def _takes_element(subject: Subject, action: str) -> bool:
    return isinstance(subject.model, ElementSet | Multiset) and action != "read"


def _value(subject: Subject, number: int) -> Any:
    """Return a value that the model accepts. The number 0 maps to None."""
    if "append" in subject.actions:
        return f"{number};" if number else None
    return number or None


def final_reads(subject: Subject, keys: tuple[str | None, ...], taken_max: int) -> Iterator[ThreadOperation]:
    """Yield reads of the final state: a pure action once, and a removing action until the object must be empty."""
    for key in keys:
        for action in subject.actions:
            if action not in acknowledgements(subject.model):
                times = 1 if is_pure(subject.model, Call(action, key), 1) else taken_max
                for argument in ELEMENTS if _takes_element(subject, action) else (None,):
                    yield from (ThreadOperation(0, action, key, argument, last=True) for _ in range(times))


def sequential_programs(subject: Subject) -> Iterator[tuple[ThreadOperation, ...]]:
    """Yield the single-threaded programs: every action in turn until the object is empty, then a burst of additions."""
    if _needs_workload(subject):
        numbers = count()
        yield _from_workload(subject, lambda limit: next(numbers) // 3 % limit, [0] * BURST)
        return
    adds = [action for action in subject.actions if action in acknowledgements(subject.model)]
    reads = [action for action in subject.actions if action not in adds]
    keys = (KEYS[0],) if KEYED_ACTIONS & subject.model.actions else (None,)
    for actions in ([*adds, *reads] * 2, adds * BURST):
        program = [make_operation(subject, action, 0, keys[0], at) for at, action in enumerate(actions, 1)]
        yield (*program, *final_reads(subject, keys, len(program)))
