"""Checkers for every read of a collection: no phantom elements, no duplicates, and no elements lost at a replica.

They take O(total size of the reads). Elements that are unchanged between reads cost only a set difference.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import ClassVar

from ...histories.event import Kind, Operation
from ...histories.values import Value, identity, to_json
from ..grouping import element_of, group_by
from ..verdict import Anomaly, CheckResult
from .base import CollectionChecker
from .collection import CollectionHistory, CollectionRead, format_count, replica_of


class PhantomFree(CollectionChecker):
    """Checks that every element read has an add that did not fail and was invoked before the read completed."""

    name = "phantom-free"
    preserved_operations = 2

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        initial = frozenset(identity(element) for element in record.initial)
        explained: dict[Hashable, set[Hashable]] = {}
        for read in sorted(record.reads, key=lambda each: each.operation.ended or 0):
            explained_elements = explained.setdefault(read.key, set(initial))
            if read.shown <= explained_elements:
                continue
            for value, element in zip(read.elements, read.identities, strict=True):
                if element not in explained_elements:
                    adds = record.additions.get((read.key, element), ())
                    if not invoked_before(adds, read):
                        return self._explain_phantom(read, value, adds)
                    explained_elements.add(element)
        return None

    @staticmethod
    def _explain_phantom(read: CollectionRead, element: Value, adds: Sequence[Operation]) -> Anomaly:
        never_added = "It was never added, or every add of it failed"
        return Anomaly(
            kind="phantom",
            explanation=(
                f"{read.capitalized()} contains {to_json(element)}",
                f"{adds[0]} was invoked only after the read completed" if adds else never_added,
            ),
            operations=(read.operation, *adds[:1]),
        )


class DuplicateFree(CollectionChecker):
    """Checks that no read returns an element more often than it was added. Failed adds do not count."""

    name = "duplicate-free"
    preserved_operations = 2

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        initial = [identity(element) for element in record.initial]
        for read in record.reads:
            if len(read.shown) == len(read.elements):
                continue
            for element, count in read.counts.items():
                adds = invoked_before(record.additions.get((read.key, element), ()), read) if count > 1 else []
                if count > max(1, len(adds) + initial.count(element)):
                    return self._explain_duplicate(read, element, count, adds)
        return None

    @staticmethod
    def _explain_duplicate(read: CollectionRead, element: Hashable, count: int, adds: Sequence[Operation]) -> Anomaly:
        return Anomaly(
            kind="duplicate",
            explanation=(
                f"{to_json(read.value_of(element))} was added {format_count(len(adds))} before the read completed"
                + "".join(f": {add}" for add in adds[:1]),
                f"{read.capitalized()} contains it {format_count(count)}",
            ),
            operations=(read.operation, *adds),
        )


def invoked_before(updates: Sequence[Operation], read: CollectionRead) -> list[Operation]:
    """Return the updates that were invoked before the read completed."""
    ended = read.operation.ended
    return [update for update in updates if ended is not None and update.began < ended]


@dataclass(frozen=True, kw_only=True)
class Retained(CollectionChecker):
    """Checks that an element acknowledged by a replica, and never removed, is in every later read at that replica.

    If operations name no node, each session counts as a replica. O(adds times reads per replica).

    Attributes:
        own: Whether to check only reads of the session that added the element (read-your-writes).
    """

    own: bool = False

    name: ClassVar[str] = "retained"
    preserved_operations: ClassVar[int] = 2

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        retained = (add for add in record.adds if add.outcome is Kind.OK and element_of(add) not in record.removals)
        added = group_by(retained, lambda add: (identity(add.key), replica_of(add)))
        checked = 0
        for key, replica, reads in record.by_replica():
            for add in added.get((key, replica), ()):
                for read in reads:
                    if add.precedes(read.operation) and (not self.own or add.session == read.operation.session):
                        checked += 1
                        if identity(add.argument) not in read.shown:
                            return self._explain_missing(add, read)
        return None if checked else "no read followed an add at the same replica"

    @staticmethod
    def _explain_missing(add: Operation, read: CollectionRead) -> Anomaly:
        return Anomaly(
            kind="not-retained",
            explanation=(
                f"{add} was acknowledged{f' by {add.node}' if add.node else ''} at event {add.completion}",
                f"{read.capitalized()} was invoked after that and does not contain {to_json(add.argument)}",
            ),
            operations=(add, read.operation),
        )
