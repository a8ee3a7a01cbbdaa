"""Maps that only grow, each with its entries: linearizable or not, without a search."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise
from typing import ClassVar, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, identity, to_json
from ...specs.objects.grow_only_map import entry
from ..grouping import by_key
from ..verdict import Anomaly
from .invariant import Invariant, Look, named


class _Step(NamedTuple):
    """An operation on a map.

    Attributes:
        operation: that operation.
        creates: the entry that it creates, if it does.
        asks: the name of the only entry that its answer is about; None: it is about all.
        shows: the entries in its answer.
    """

    operation: Operation
    creates: tuple[str, Value] | None
    asks: Value
    shows: dict[Hashable, Value]

    def shown(self, created: _Step) -> bool | None:
        """Whether the answer shows what another operation creates; None where it says nothing about that."""
        if self.creates or not created.creates or self.asks not in {None, created.creates[0]}:
            return None
        return identity(created.creates) in self.shows

    def comes_before(self, other: _Step) -> str:
        """Why it has to; "" where it need not."""
        if self.operation.precedes(other.operation):
            return "it had ended when that began"
        if other.shown(self):
            return "that shows what it created"
        return "it does not show what that created" if self.shown(other) is False else ""


def _step(operation: Operation) -> _Step:
    if operation.action == "create":
        return _Step(operation, entry(operation), None, {})
    result = operation.result
    if operation.action == "get":
        result = () if result is None else ((operation.argument, result),)  # type: ignore[assignment]
    shows = {identity(shown): shown for shown in result} if isinstance(result, tuple) else {}
    return _Step(operation, None, operation.argument, shows)


@dataclass(frozen=True, kw_only=True)
class GrowOnly(Invariant):
    """A `GrowOnlyMap` is linearizable, where no two operations create an entry of one name. O(n^2) for n operations on a map.

    An answer says of each entry whether it was created before. So it is told what came before what, and an order explains
    all answers exactly when that makes no circle with what ended before something else began.
    """

    name: ClassVar[str] = "grow-only"
    rule: ClassVar[str] = "What was created shows from then on, and not before."
    judges: ClassVar[str] = "get or list that was answered"

    def look(self, history: History) -> Look:
        """What one pass over the history finds."""
        judged = 0
        for operations in by_key(named(history, ("create", "get", "list"))).values():
            steps = [_step(each) for each in operations if each.action == "create" or each.outcome is Kind.OK]
            created = {step.creates[0]: identity(step.creates) for step in steps if step.creates}
            if len(created) < sum(step.creates is not None for step in steps):
                return Look(doubt="not applicable: two operations create an entry of the same name")
            judged += len(steps) - len(created)
            anomaly = self._strange(steps, set(created.values())) or self._circular(steps)
            if anomaly is not None:
                return Look(anomaly=anomaly, judged=judged)
        return Look(judged=judged)

    def _strange(self, steps: Sequence[_Step], created: set[Hashable]) -> Anomaly | None:
        """An answer with an entry that nobody created."""
        for step in steps:
            strange = next((value for shown, value in step.shows.items() if shown not in created), None)
            if strange is not None:
                headline = f"{to_json(strange)} is shown, and nobody created it under this key:"
                return self.breach("unexpected-element", headline, step.operation)
        return None

    def _circular(self, steps: Sequence[_Step]) -> Anomaly | None:
        """Operations of which each has to come before the next, and the last before the first."""
        circle = _circle(steps)
        if not circle:
            return None
        ties = [
            f"event {one.operation.invocation} comes before event {other.operation.invocation}: {one.comes_before(other)}"
            for one, other in pairwise((*circle, circle[0]))
        ]
        operations = [step.operation for step in circle]
        return self.breach("not-linearizable", "No order explains these operations:", *operations, more=ties)


def _circle(steps: Sequence[_Step]) -> Sequence[_Step]:
    """A circle from which none can be left out; nobody where there is none."""
    graph = {
        place: [other for other, earlier in enumerate(steps) if earlier is not later and earlier.comes_before(later)]
        for place, later in enumerate(steps)
    }
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        places = error.args[1][1:]
        first = places.index(min(places))
        found = [steps[place] for place in (*places[first:], *places[:first])]
        smaller = (_circle([each for each in found if each is not left_out]) for left_out in found)
        return next(filter(None, smaller), found)
    return ()
