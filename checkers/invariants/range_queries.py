"""The invariant of range queries over elements added under ordered keys."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, ClassVar

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, identity, to_json
from ..effects import ActionEffects, Effects
from ..verdict import Anomaly
from .invariant import Invariant, ScanResult, completed, malformed, not_failed, result_of


@dataclass(frozen=True, kw_only=True)
class RangeQueries(Invariant):
    """Checks that a range query returns each element acknowledged before it, once and in key order. O(n q) for q queries.

    A query's argument is the first and last key of the range. Its result is a list of (key, element) pairs.

    Attributes:
        adds: The actions that add their argument under their key.
        query: The action that reads a range.
    """

    adds: tuple[str, ...] = ("add",)
    query: str = "range"

    name: ClassVar[str] = "range-queries"
    rule: ClassVar[str] = (
        "A range query must return each element in its range that was acknowledged before it began, once and in key "
        "order, and no others except concurrent or pending adds."
    )
    requires: ClassVar[str] = "completed range query"

    def _effects(self) -> Effects:
        return ActionEffects(self.adds, (self.query,), is_keyed=False)

    def scan(self, history: History) -> ScanResult:
        adds = not_failed(history, self.adds)
        queries = completed(history, self.query)
        returned_count = 0
        for query in queries:
            returned = _pairs(query, history)
            returned_count += len(returned)
            anomaly = next(self._violations(query, returned, adds, _bounds(query, history)), None)
            if anomaly is not None:
                return ScanResult(anomaly=anomaly, checked=len(queries))
        return ScanResult(checked=len(queries), evidence={"shown": returned_count})

    def _violations(
        self, query: Operation, returned: list[tuple[Any, Value]], adds: list[Operation], bounds: tuple[Any, Any]
    ) -> Iterator[Anomaly]:
        """Yield the anomalies in the result of `query`."""
        first, last = bounds
        for (key, _), (following, _) in pairwise(returned):
            if following < key:
                yield self.violation("out-of-order", f"{to_json(following)} was returned after {to_json(key)}:", query)
        identities = [identity(pair) for pair in returned]
        for pair, element in zip(returned, identities, strict=True):
            if identities.count(element) > 1:
                yield self.violation("duplicate-element", f"{to_json(pair)} was returned more than once:", query)
        by_element = {identity((add.key, add.argument)): add for add in adds}
        for element, add in by_element.items():
            is_required = add.outcome is Kind.OK and add.precedes(query) and first <= add.key <= last
            if is_required and element not in identities:
                headline = (
                    f"{to_json(add.argument)} was acknowledged before this range was queried, but was not returned:"
                )
                yield self.violation("lost-element", headline, add, query)
        for pair, element in zip(returned, identities, strict=True):
            added = by_element.get(element)
            if added is None or query.precedes(added) or not first <= pair[0] <= last:
                involved = (query,) if added is None else (query, added)
                yield self.violation(
                    "unexpected-element",
                    f"{to_json(pair)} was returned, but is outside the range or had not been added:",
                    *involved,
                )


def _bounds(query: Operation, history: History) -> tuple[Any, Any]:
    match query.argument:
        case (first, last):
            return first, last
    raise malformed(query, history, "must have the first and last key as its argument")


def _pairs(query: Operation, history: History) -> list[tuple[Any, Value]]:
    result = result_of(query, history, "result")
    pairs = [pair for pair in result if isinstance(pair, tuple) and len(pair) == 2] if isinstance(result, tuple) else []
    if not isinstance(result, tuple) or len(pairs) < len(result):
        raise malformed(query, history, "did not return [key, element] pairs")
    return [(key, element) for key, element in pairs]
