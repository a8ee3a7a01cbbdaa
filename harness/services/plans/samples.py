"""Chooses the operations that the probe runs of a service repeat, and gives each repetition values of its own."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import count
from typing import Any, Final

from msgspec.structs import replace

from ....specs.model import Model, acknowledgements
from ....specs.workloads import workload_class
from ....specs.workloads.cell_calls import VALUE_ACTIONS, CellCalls
from ....specs.workloads.cells import CellWorkload, TransactionWorkload
from ....specs.workloads.containers import ContainerWorkload, LogWorkload, PriorityQueueWorkload
from ....specs.workloads.isolation import IsolationWorkload
from ....specs.workloads.totals import BankWorkload, CounterWorkload, SetWorkload
from ...plan import PlannedOperation
from ...randomness import SeededRng, stream

SAMPLE_SEEDS: Final = 8
SAMPLES_PER_ACTION: Final = 2

FREE_WORKLOADS: Final = (
    BankWorkload,
    CellWorkload,
    ContainerWorkload,
    CounterWorkload,
    IsolationWorkload,
    LogWorkload,
    PriorityQueueWorkload,
    SetWorkload,
    TransactionWorkload,
)
"""The workloads whose calls any client may make in any order. The calls of others may follow rules, as those of a lock do."""


def choose_samples(
    draw_operations: Callable[[SeededRng], Sequence[PlannedOperation]], model: Model[Any] | None, *, shares_key: bool
) -> list[PlannedOperation]:
    """Return a few operations of each action. Writes come first, because a read may fail or block without data."""
    counts = Counter[str]()
    updates = {} if model is None else acknowledgements(model)
    samples: dict[tuple[int, bool, str], PlannedOperation] = {}
    for seed in range(SAMPLE_SEEDS):
        for each in draw_operations(SeededRng(stream(seed, "samples"))):
            counts[each.action] += 1
            if counts[each.action] <= SAMPLES_PER_ACTION:
                samples[counts[each.action], each.action not in updates, each.action] = each
    ordered = [samples[key] for key in sorted(samples)]
    if shares_key and ordered[0].key:
        return [replace(each, key=ordered[0].key) if each.key else each for each in ordered]
    return ordered


def can_repeat_freely(model: Model[Any], samples: Iterable[PlannedOperation]) -> bool:
    """Return whether any sequence of these samples is a valid workload after `with_unique_values`."""
    actions = frozenset(each.action for each in samples) & model.actions  # a suite may add actions of its own
    return workload_class(model, actions) in FREE_WORKLOADS


def with_unique_values(operations: Sequence[PlannedOperation]) -> list[PlannedOperation]:
    """Return operations of the `FREE_WORKLOADS` with no value written twice, as many checkers require."""
    if any(each.action == "remove" for each in operations):
        return list(operations)  # the workload of such a set repeats its elements too
    numbers = count(1)
    return [replace(each, argument=_new_argument(each.action, each.argument, numbers)) for each in operations]


def with_numbered_arguments(operations: Sequence[PlannedOperation]) -> list[PlannedOperation]:
    """Return the operations with the arguments 1, 2, 3 and so on."""
    return [replace(each, argument=number) for number, each in enumerate(operations, 1)]


def _new_argument(action: str, argument: Any, numbers: Iterator[int]) -> Any:
    if action == "txn":
        return tuple((kind, key, value if kind == "r" else next(numbers)) for kind, key, value in argument)
    if action == "cas":
        expected, value = argument
        return expected, _new_argument("put", value, numbers)
    if action in VALUE_ACTIONS | ContainerWorkload.write_actions | {"add"}:
        return CellCalls(is_text=isinstance(argument, str)).value(next(numbers))
    return argument
