"""Checkers for final reads: they agree (`Convergent`) and reflect every acknowledged update (`Lossless`).

Both apply only if the history declares quiescence and the declaration holds.

For an element that was both added and removed, only what all replicated set semantics (add-wins, remove-wins,
last-writer-wins) agree on is required. An update *covers* another if it was invoked after the other was acknowledged at
the same replica, and so must have observed it. A remove also covers an element's only add if an earlier read at its
replica returned the element. An acknowledged add must be visible if it covers every remove of its element, and an
acknowledged remove if it covers every add. All other elements are *contested*: replicas only have to agree on them.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from ...histories.event import Kind, Operation
from ...histories.values import identity, to_json
from ..grouping import element_of
from ..verdict import Anomaly, CheckResult
from .base import CollectionChecker
from .collection import CollectionHistory, CollectionRead, format_elements, replica_of


class Convergent(CollectionChecker):
    """Checks that all final reads of a collection return the same multiset. O(total size of the reads)."""

    name = "convergent"
    preserved_operations = 2

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        reason = record.why_not_quiescent()
        if reason:
            return reason
        pairs = [pair for reads in record.finals.values() for pair in pairwise(reads)]
        for one, other in pairs:
            if not one.has_same_elements(other):
                return self._explain_difference(one, other)
        return record.why_final_state_unknown() or (None if pairs else "no collection has two final reads to compare")

    @staticmethod
    def _explain_difference(one: CollectionRead, other: CollectionRead) -> Anomaly:
        def describe_surplus(read: CollectionRead, compared: CollectionRead) -> str:
            counts, compared_counts = read.counts, compared.counts
            surplus = [
                value
                for value, element in zip(read.elements, read.identities, strict=True)
                if counts[element] > compared_counts[element]
            ]
            return f"  returned more often by {read}: {format_elements(surplus)}" if surplus else ""

        lines = (
            "These two final reads differ although the system was quiescent:",
            describe_surplus(one, other),
            describe_surplus(other, one),
        )
        return Anomaly(
            kind="divergent-finals",
            explanation=tuple(line for line in lines if line),
            operations=(one.operation, other.operation),
        )


class RequiredUpdate(NamedTuple):
    """An acknowledged update that every final read of its collection must reflect.

    `because` holds the updates of the same element that it covers, and any read that proves this.
    """

    update: Operation
    is_add: bool
    because: tuple[Operation, ...] = ()


class Lossless(CollectionChecker):
    """Checks that every final read reflects every acknowledged update. O(updates + total size of the reads)."""

    name = "lossless"

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        reason = record.why_not_quiescent()
        if reason:
            return reason
        if not record.final_reads:
            return "no final read succeeded"
        for required in required_updates(record):
            update, finals = required.update, record.finals.get(identity(required.update.key), [])
            if not finals:
                return f"no final read covers the collection of {update}"
            element = identity(update.argument)
            violating_read = next((read for read in finals if (element in read.shown) is not required.is_add), None)
            if violating_read is not None:
                return self._explain_lost_update(
                    required, violating_read, [read for read in finals if (element in read.shown) is required.is_add]
                )
        return record.why_final_state_unknown() or None

    @staticmethod
    def _explain_lost_update(
        required: RequiredUpdate, violating_read: CollectionRead, others: Sequence[CollectionRead]
    ) -> Anomaly:
        update, element = required.update, to_json(required.update.argument)
        does, does_not = ("does", "does not contain") if required.is_add else ("does not", "contains")
        summary = f"No final read contains {element}" if required.is_add else f"Every final read contains {element}"
        return Anomaly(
            kind="missing-update",
            explanation=(
                *(f"{each} completed at event {each.completion}" for each in required.because),
                f"{update} was acknowledged at event {update.completion}",
                f"{violating_read.capitalized()} is final and {does_not} {element}",
                f"{others[0].capitalized()} is final and {does}" if others else summary,
            ),
            operations=(update, *required.because, violating_read.operation, *(read.operation for read in others[:1])),
        )


def required_updates(record: CollectionHistory) -> Iterator[RequiredUpdate]:
    """Yield the acknowledged updates that every final read of their collection must reflect."""
    initial = {identity(element) for element in record.initial}
    for add in record.adds:
        removals = record.removals.get(element_of(add), [])
        if add.outcome is Kind.OK and all(_covers(add, remove) for remove in removals):
            yield RequiredUpdate(add, True, tuple(removals))
    first_reads = _first_reads(record) if record.removes else {}
    for remove in record.removes:
        key, element = element_of(remove)
        adds = record.additions.get((key, element), [])
        if remove.outcome is not Kind.OK or not (adds or element in initial):
            continue
        observing_read = first_reads.get((key, replica_of(remove), element))
        if all(_covers(remove, add) for add in adds):
            yield RequiredUpdate(remove, False, tuple(adds))
        elif (
            len(adds) == 1 and element not in initial and observing_read is not None and observing_read.precedes(remove)
        ):
            yield RequiredUpdate(remove, False, (adds[0], observing_read))


def _first_reads(record: CollectionHistory) -> dict[tuple[Hashable, Hashable, Hashable], Operation]:
    """Return the first read to complete that returned each removed element, by (collection, replica, element)."""
    removed: dict[Hashable, set[Hashable]] = {}
    for key, element in record.removals:
        removed.setdefault(key, set()).add(element)
    first_reads: dict[tuple[Hashable, Hashable, Hashable], Operation] = {}
    for key, replica, reads in record.by_replica():
        for read in reads:
            for element in removed.get(key, set()) & read.shown:
                first_reads.setdefault((key, replica, element), read.operation)
    return first_reads


def _covers(later: Operation, earlier: Operation) -> bool:
    """Return whether `later` must have observed `earlier` under any replication semantics."""
    return earlier.outcome is Kind.OK and earlier.precedes(later) and replica_of(earlier) == replica_of(later)


def count_contested(record: CollectionHistory) -> int:
    """Count the added and removed elements that replicas may keep or drop, as long as they agree."""
    required = {element_of(each.update) for each in required_updates(record)}
    return sum(element in record.removals and element not in required for element in record.additions)
