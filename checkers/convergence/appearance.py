"""What reads show: nothing that nobody added, nothing more often than it was, and at one place all that was added there.

Judged from every read, at any time. All take O(size of the reads), and what does not change from one read of a place to
the next costs a difference of sets and no more.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import ClassVar

from ...histories.event import Kind, Operation
from ...histories.values import Value, identity, to_json
from ..grouping import element_of, grouped
from ..verdict import Anomaly, Objection
from .collection import Readout, Record, often, place_of
from .judging import OfCollections


class PhantomFree(OfCollections):
    """Every element that is read was added: its add began before the read ended, and did not fail."""

    name = "phantom-free"
    subjects = 2

    def look(self, record: Record) -> Objection:
        """What there is to say against it."""
        initial = frozenset(identity(element) for element in record.initial)
        explained: dict[Hashable, set[Hashable]] = {}
        for read in sorted(record.reads, key=lambda each: each.operation.ended or 0):
            known = explained.setdefault(read.key, set(initial))
            if read.shown <= known:
                continue
            for value, element in zip(read.elements, read.identities, strict=True):
                if element not in known:
                    tried = record.attempts.get((read.key, element), ())
                    if not begun(tried, read):
                        return self._phantom(read, value, tried)
                    known.add(element)
        return None

    @staticmethod
    def _phantom(read: Readout, element: Value, tried: Sequence[Operation]) -> Anomaly:
        nobody = "Nobody added it, or all who did were told that they failed"
        return Anomaly(
            kind="phantom",
            story=(
                f"{read.sentence()} shows {to_json(element)}",
                f"{tried[0]} began only after it" if tried else nobody,
            ),
            operations=(read.operation, *tried[:1]),
        )


class DuplicateFree(OfCollections):
    """No read shows an element more often than it was added (adds that failed do not count)."""

    name = "duplicate-free"
    subjects = 2

    def look(self, record: Record) -> Objection:
        """What there is to say against it."""
        initial = [identity(element) for element in record.initial]
        for read in record.reads:
            if len(read.shown) == len(read.elements):
                continue
            for element, shown in read.counts.items():
                tried = begun(record.attempts.get((read.key, element), ()), read) if shown > 1 else []
                if shown > max(1, len(tried) + initial.count(element)):
                    return self._duplicate(read, element, shown, tried)
        return None

    @staticmethod
    def _duplicate(read: Readout, element: Hashable, shown: int, tried: Sequence[Operation]) -> Anomaly:
        return Anomaly(
            kind="duplicate",
            story=(
                f"{to_json(read.value_of(element))} was added {often(len(tried))} before the read ended"
                + "".join(f": {add}" for add in tried[:1]),
                f"{read.sentence()} shows it {often(shown)}",
            ),
            operations=(read.operation, *tried),
        )


def begun(updates: Sequence[Operation], read: Readout) -> list[Operation]:
    """Those updates that began before the read ended."""
    ended = read.operation.ended
    return [update for update in updates if ended is not None and update.began < ended]


@dataclass(frozen=True, kw_only=True)
class Retained(OfCollections):
    """An element that a place acknowledged, and that nobody tried to remove, shows in every later read there.

    A place is the node that answered; where none is named, a session is a place. O(adds times reads of a place).

    Attributes:
        own: whether only reads of the session count that added the element: its users see what they did.
    """

    own: bool = False

    name: ClassVar[str] = "retained"
    subjects: ClassVar[int] = 2

    def look(self, record: Record) -> Objection:
        """What there is to say against it."""
        kept = (add for add in record.adds if add.outcome is Kind.OK and element_of(add) not in record.removals)
        added = grouped(kept, lambda add: (identity(add.key), place_of(add)))
        judged = 0
        for key, place, reads in record.by_place():
            for add in added.get((key, place), ()):
                for read in reads:
                    if add.precedes(read.operation) and (not self.own or add.session == read.operation.session):
                        judged += 1
                        if identity(add.argument) not in read.shown:
                            return self._gone(add, read)
        return None if judged else "nobody read where something had been added"

    @staticmethod
    def _gone(add: Operation, read: Readout) -> Anomaly:
        return Anomaly(
            kind="not-retained",
            story=(
                f"{add} was acknowledged{f' by {add.node}' if add.node else ''} at event {add.completion}",
                f"{read.sentence()} began after that and does not show {to_json(add.argument)}",
            ),
            operations=(add, read.operation),
        )
