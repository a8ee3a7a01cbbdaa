"""Linearizability of grow-only maps, decided by cycle detection instead of a search."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise
from typing import ClassVar, NamedTuple

from ...histories.event import MISSING, Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Value, identity, to_json
from ...specs.objects.grow_only_map import entry
from ..convergence.anomalies import build_anomaly, extent_of, format_share
from ..effects import ActionEffects, Effects
from ..grouping import by_key
from ..verdict import Anomaly
from .invariant import Invariant, ScanResult, not_failed


class _Step(NamedTuple):
    """An operation on a grow-only map.

    Attributes:
        operation: The operation.
        creates: The entry that it creates, or None.
        queries: The name of the single entry that it reads, or None if it reads all.
        returned: The entries in its result.
    """

    operation: Operation
    creates: tuple[str, Value] | None
    queries: Value
    returned: dict[Hashable, Value]

    def observes(self, created: _Step) -> bool | None:
        """Return whether the result contains the entry of `created`, or None if the result says nothing about it."""
        if self.creates or not created.creates or self.queries not in {None, created.creates[0]}:
            return None
        return identity(created.creates) in self.returned

    def comes_before(self, other: _Step) -> str:
        """Return why this step must be linearized before `other`, or "" if it need not be."""
        if self.operation.precedes(other.operation):
            return "the first completed before the second was invoked"
        if other.observes(self):
            return "the second returned the entry that the first created"
        return "the first did not return the entry that the second created" if self.observes(other) is False else ""


def _step(operation: Operation) -> _Step:
    if operation.action == "create":
        return _Step(operation, entry(operation), None, {})
    result = operation.result
    if operation.action == "get":
        result = () if result is None else ((operation.argument, result),)  # type: ignore[assignment]
    if not isinstance(result, tuple):  # null is an empty list, but an error message is an entry that nobody created
        result = () if isinstance(result, Missing | None) else (result,)
    returned = {identity(item): item for item in result}
    return _Step(operation, None, operation.argument, returned)


@dataclass(frozen=True, kw_only=True)
class GrowOnly(Invariant):
    """Checks that a `GrowOnlyMap` is linearizable. Entry names must be unique. O(n^2) for n operations on one map.

    A result shows for each entry whether it was created earlier, which orders the read relative to that creation. The
    history is linearizable if and only if these constraints and real-time order form no cycle. Every read counts,
    so a final read needs no special treatment.
    """

    name: ClassVar[str] = "grow-only"
    rule: ClassVar[str] = "An entry must be visible after it is created, and not before."
    requires: ClassVar[str] = "completed get or list"

    def _effects(self) -> Effects:
        return ActionEffects(("create",), ("get", "list"))

    def scan(self, history: History) -> ScanResult:
        checked = 0
        for operations in by_key(not_failed(history, ("create", "get", "list"))).values():
            steps = [_step(each) for each in operations if each.action == "create" or each.outcome is Kind.OK]
            created = {step.creates[0]: identity(step.creates) for step in steps if step.creates}
            if len(created) < sum(step.creates is not None for step in steps):
                return ScanResult(undecided_reason="not applicable: two operations create entries with the same name")
            checked += len(steps) - len(created)
            anomaly = self._find_unexpected(steps, set(created.values()), history) or self._find_cycle_anomaly(
                steps, history
            )
            if anomaly is not None:
                return ScanResult(anomaly=anomaly, checked=checked, evidence=extent_of(anomaly))
        return ScanResult(checked=checked)

    def sources(self, history: History, operations: Sequence[Operation]) -> Iterable[Operation]:
        """Return the creations of the entries that the reads among `operations` returned."""
        reads = (each for each in operations if each.action in {"get", "list"} and each.outcome is Kind.OK)
        returned = {(identity(each.key), item) for each in reads for item in _step(each).returned}
        creations = not_failed(history, ("create",))
        return [each for each in creations if (identity(each.key), identity(entry(each))) in returned]

    def _find_unexpected(self, steps: Sequence[_Step], created: set[Hashable], history: History) -> Anomaly | None:
        """Return an anomaly for a result with an entry that was never created."""
        unexpected = {
            item: (step, value)
            for step in reversed(steps)
            for item, value in step.returned.items()
            if item not in created
        }
        if not unexpected:
            return None
        step, value = min(unexpected.values(), key=lambda pair: pair[0].operation.began)
        count = f"{len(unexpected):,} entries of this map are" if len(unexpected) > 1 else "1 entry of this map is"
        return build_anomaly(
            "unexpected-element",
            f"{to_json(value)} was returned, but was never created under this key:",
            (step.operation,),
            history,
            closing=(self.rule, f"{count} unexpected."),
            element=value,
        )

    def _find_cycle_anomaly(self, steps: Sequence[_Step], history: History) -> Anomaly | None:
        """Return an anomaly for a cycle of ordering constraints."""
        cycle = _find_cycle(steps)
        if not cycle:
            return None
        in_order = sorted(cycle, key=lambda step: step.operation.began)
        numbers = {step.operation.invocation: number for number, step in enumerate(in_order, 1)}
        edges = [
            f"Operation {numbers[one.operation.invocation]} must precede operation "
            f"{numbers[other.operation.invocation]}: {one.comes_before(other)}."
            for one, other in pairwise((*cycle, cycle[0]))
        ]
        acknowledged = [step for step in steps if step.creates and step.operation.outcome is Kind.OK]
        missed = sum(
            any(read.observes(step) is False and step.operation.precedes(read.operation) for read in steps)
            for step in acknowledged
        )
        lost = (
            f"{format_share(missed, len(acknowledged), 'acknowledged write', 'is', 'are')} missing from a later read."
        )
        extent = lost if missed else f"The cycle has {len(cycle)} of the {len(steps):,} operations on this map."
        return build_anomaly(
            "not-linearizable",
            "These operations have no valid order:",
            [step.operation for step in cycle],
            history,
            closing=(*edges, self.rule, extent),
            element=next((step.creates for step in cycle if step.creates), MISSING),
        )


def _find_cycle(steps: Sequence[_Step]) -> Sequence[_Step]:
    """Return a minimal cycle, or an empty sequence if there is none."""
    graph = {
        index: [other for other, earlier in enumerate(steps) if earlier is not later and earlier.comes_before(later)]
        for index, later in enumerate(steps)
    }
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        indices = error.args[1][1:]
        first = indices.index(min(indices))
        cycle = [steps[index] for index in (*indices[first:], *indices[:first])]
        smaller = (_find_cycle([each for each in cycle if each is not left_out]) for left_out in cycle)
        return next(filter(None, smaller), cycle)
    return ()
