"""Checkers for every read of a collection: no phantom elements, no duplicates, and no elements lost at a replica.

They take O(total size of the reads). Elements that are unchanged between reads cost only a set difference.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import ClassVar, Final, TypeAlias

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, identity, to_json
from ..grouping import element_of, group_by
from ..verdict import Anomaly, CheckResult
from .anomalies import build_anomaly, format_place, format_share
from .base import CollectionChecker
from .collection import CollectionHistory, CollectionRead, format_count, format_elements, replica_of
from .observed import LOST_INITIAL, find_lost_initial, first_sightings

Additions: TypeAlias = Mapping[tuple[Hashable, Hashable], Sequence[Operation]]
"""The adds that did not fail, by (collection, element)."""

FAILED_ADDS_MAX: Final = 3
"""The number of failed adds of a phantom element that an explanation lists."""


class PhantomFree(CollectionChecker):
    """Checks that every element read has an add that did not fail and was invoked before the read completed."""

    name = "phantom-free"
    preserved_operations = 2

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        phantoms = find_phantoms(record.reads, record.additions, record.initial)
        return explain_phantoms("phantom", phantoms, record.adds, record.history) if phantoms else None

    def measure(self, record: CollectionHistory) -> dict[str, int]:
        """Return the number of phantom elements."""
        return {"unexpected": len(find_phantoms(record.reads, record.additions, record.initial))}


def find_phantoms(
    reads: Iterable[CollectionRead], additions: Additions, initial: Iterable[Value]
) -> list[tuple[CollectionRead, Value]]:
    """Return each element that was read before any add of it began, with the first read that returned it."""
    initial_elements = frozenset(map(identity, initial))
    checked: dict[Hashable, set[Hashable]] = {}
    phantoms = []
    for read in sorted(reads, key=lambda each: each.operation.ended or 0):
        if read.key not in checked:
            checked[read.key] = set(initial_elements)
        elements = checked[read.key]
        if read.shown <= elements:
            continue
        for value, element in zip(read.elements, read.identities, strict=True):
            if element not in elements and not invoked_before(additions.get((read.key, element), ()), read):
                phantoms.append((read, value))
            elements.add(element)
    return phantoms


def explain_phantoms(
    kind: str,
    phantoms: Sequence[tuple[CollectionRead, Value]],
    adds: Sequence[Operation],
    history: History,
    *,
    closing: Sequence[str] = (),
) -> Anomaly:
    """Return the anomaly of the first phantom. `adds` includes the failed ones, and `closing` precedes the extent."""
    read, value = phantoms[0]
    text = to_json(value)
    attempts = [each for each in adds if element_of(each) == (read.key, identity(value))]
    late = [each for each in attempts if each.outcome is not Kind.FAIL][:1]
    failed = [each for each in attempts if each.outcome is Kind.FAIL][:FAILED_ADDS_MAX]
    why = (
        "had not been added by then" if late else "only failed operations tried to add" if failed else "was never added"
    )
    remarks = {read.operation.invocation: f"contains {text}"} | {
        each.invocation: "began after the read" for each in late
    }
    listed = format_elements([each for _, each in phantoms])
    extent = (
        "1 element is unexpected." if len(phantoms) == 1 else f"{len(phantoms):,} elements are unexpected ({listed})."
    )
    return build_anomaly(
        kind,
        f"A read{format_place(read.operation)} returned {text}, which {why}:",
        (read.operation, *late),
        history,
        closing=(*closing, extent),
        remarks=remarks,
        element=value,
        beside=failed,
    )


class KeepsInitial(CollectionChecker):
    """Checks that every read contains each initial element that nothing may have removed."""

    name = "keeps-initial"

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        is_null_informative = record.history.header.nil_read == "absent"
        reads = [each for each in record.reads if each.operation.result is not None or is_null_informative]
        return find_lost_initial(reads, record.history, removed=record.removals)


class KeepsUnknownInitial(CollectionChecker):
    """Checks that every final read contains each element that was read before any add of it, and never removed.

    If the initial state is unknown, such an element is an initial one.
    """

    name = "keeps-unknown-initial"
    preserved_operations = 2

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        for key, reads in group_by(record.reads, lambda read: read.key).items():
            sightings = first_sightings(reads)
            initial = {
                each
                for each, first in sightings.items()
                if all(map(first.precedes, record.additions.get((key, each), ())))
                and (key, each) not in record.removals
            }
            finals = record.finals.get(key, [])
            if incomplete := [each for each in finals if not each.shown >= initial]:
                lost = initial - incomplete[0].shown
                seen = min((each for each in reads if lost & each.shown), key=lambda each: each.operation.ended or 0)
                value = next(each for each in seen.elements if identity(each) in lost)
                text, read = to_json(value), incomplete[0].operation
                return build_anomaly(
                    LOST_INITIAL,
                    f"A read returned {text}, which had not been added. If it is initial, the final read{format_place(read)} has lost it:",
                    (read, seen.operation),
                    record.history,
                    closing=[f"{format_share(len(incomplete), len(finals), 'final read', 'is', 'are')} incomplete."],
                    remarks={read.invocation: f"lacks {text}", seen.operation.invocation: f"contains {text}"},
                    element=value,
                )
        return None


class DuplicateFree(CollectionChecker):
    """Checks that no read returns an element more often than it was added. Failed adds do not count."""

    name = "duplicate-free"
    preserved_operations = 2

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        duplicates = list(_find_duplicates(record))
        if not duplicates:
            return None
        read, element, adds = duplicates[0]
        value, times = read.value_of(element), format_count(read.counts[element])
        added = f"added {format_count(len(adds))}" if adds else "never added"
        share = format_share(len(duplicates), len(record.reads), "read", "has", "have")
        return build_anomaly(
            "duplicate",
            f"A read{format_place(read.operation)} returned {to_json(value)} {times}, but it was {added} by then:",
            (read.operation, *adds),
            record.history,
            closing=[f"{share} duplicates."],
            remarks={read.operation.invocation: f"contains {to_json(value)} {times}"},
            element=value,
        )

    def measure(self, record: CollectionHistory) -> dict[str, int]:
        """Return the number of reads with duplicates."""
        return {"reads_with_duplicates": sum(1 for _ in _find_duplicates(record))}


def _find_duplicates(record: CollectionHistory) -> Iterator[tuple[CollectionRead, Hashable, list[Operation]]]:
    """Yield each read that has a duplicate, with its first one and the adds of that element."""
    initial = Counter(map(identity, record.initial))
    for read in record.reads:
        if len(read.shown) == len(read.elements):
            continue
        for element, count in read.counts.items():
            adds = invoked_before(record.additions.get((read.key, element), ()), read) if count > 1 else []
            if count > max(1, len(adds) + initial[element]):
                yield read, element, adds
                break


def invoked_before(updates: Sequence[Operation], read: CollectionRead) -> list[Operation]:
    """Return the updates that were invoked before the read completed."""
    return [update for update in updates if not read.operation.precedes(update)]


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
        checked, first, lost = 0, None, set()
        for key, replica, reads in record.by_replica():
            for add in added.get((key, replica), ()):
                for read in reads:
                    if add.precedes(read.operation) and (not self.own or add.session == read.operation.session):
                        checked += 1
                        if identity(add.argument) not in read.shown:
                            first = first or (add, read.operation)
                            lost.add(add.invocation)
                            break
        if first is None:
            return None if checked else "no read followed an add at the same replica"
        return self._explain_missing(*first, len(lost), record)

    @staticmethod
    def _explain_missing(add: Operation, read: Operation, lost: int, record: CollectionHistory) -> Anomaly:
        element, acknowledged = to_json(add.argument), sum(each.outcome is Kind.OK for each in record.adds)
        share = format_share(lost, acknowledged, "acknowledged write", "is", "are")
        return build_anomaly(
            "not-retained",
            f"{element} was acknowledged{f' by {add.node}' if add.node else ''}, but a later read{format_place(read)} lacks it:",
            (add, read),
            record.history,
            closing=[f"{share} missing from a later read at the same replica."],
            remarks={read.invocation: f"lacks {element}"},
        )
