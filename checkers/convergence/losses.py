"""Which updates of a collection a read must reflect, and which of them it does not.

All functions take time linear in the updates and the total size of the reads, apart from sorting.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import Final, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.values import identity
from .collection import CollectionRead

__all__ = ["Extent", "Loss", "RequiredUpdate", "Requirements"]

_NO_GAP: Final = object()
"""Stands for no element, since null may be one."""


class RequiredUpdate(NamedTuple):
    """An update that the final reads of its collection must reflect.

    Attributes:
        update: The add or remove.
        is_add: Whether it is an add.
        because: The updates of the same element that it covers, and any read that proves this.
        observed_by: The read that proves that it took effect, if it is required for that reason. Otherwise None.
        is_settled: Whether it was observed and had ended before the first final read began. It then binds every final
            read, even one that began before `observed_by`.
    """

    update: Operation
    is_add: bool = True
    because: tuple[Operation, ...] = ()
    observed_by: Operation | None = None
    is_settled: bool = False

    @property
    def element(self) -> Hashable:
        """The identity of the added or removed element."""
        element: Hashable = identity(self.update.argument)
        return element

    @property
    def known_at(self) -> int:
        """The position in real-time order from which the update is known to have taken effect."""
        ended = self.update.began if self.is_settled else (self.observed_by or self.update).ended
        assert ended is not None, "a required update is acknowledged or observed"
        return ended

    def is_missed_by(self, read: CollectionRead) -> bool:
        """Return whether `read` began after the update was known, and does not reflect it."""
        return self.known_at < read.operation.began and (self.element in read.shown) is not self.is_add


class Loss(NamedTuple):
    """A required update, and a read that does not reflect it."""

    required: RequiredUpdate
    read: CollectionRead


class Requirements:
    """The required updates of one collection. Each binds the reads that begin after it is known."""

    def __init__(self, updates: Iterable[RequiredUpdate]) -> None:
        self._updates = sorted(updates, key=lambda each: each.known_at)

    def missed_by(self, reads: Iterable[CollectionRead]) -> list[RequiredUpdate]:
        """Return the updates that at least one of `reads` misses, in the order in which they became known."""
        present: set[Hashable] = set()
        absent: set[Hashable] = set()
        last_missed: dict[Hashable, int] = {}
        due = 0
        for read in sorted(reads, key=lambda each: each.operation.began):
            while due < len(self._updates) and (update := self._updates[due]).known_at < read.operation.began:
                (present if update.is_add else absent).add(update.element)
                due += 1
            missed = (present - read.shown) | (absent & read.shown)
            last_missed |= dict.fromkeys(missed, read.operation.began)
            present -= missed  # so that `present` is never much larger than a read
        return [each for each in self._updates if each.known_at < last_missed.get(each.element, -1)]

    def losses(self, reads: Iterable[CollectionRead]) -> list[Loss]:
        """Return the first update that each read misses, for those reads that miss any."""
        first: dict[Hashable, RequiredUpdate] = {}
        for update in self._updates:
            first.setdefault(update.element, update)
        adds = [(each.known_at, element) for element, each in first.items() if each.is_add]
        removed = {element for element, each in first.items() if not each.is_add}
        losses = []
        for read in reads:
            began, shown = read.operation.began, read.shown
            gap = next((element for known_at, element in adds if known_at >= began or element not in shown), _NO_GAP)
            kept = [] if removed.isdisjoint(shown) else [each for each in read.identities if each in removed]
            suspects = (first[element] for element in (gap, *kept) if element is not _NO_GAP)
            if (missed := next((each for each in suspects if each.is_missed_by(read)), None)) is not None:
                losses.append(Loss(missed, read))
        return losses


class Extent(NamedTuple):
    """How much the final reads of a history lack.

    Attributes:
        acknowledged: The number of acknowledged updates.
        lost: The required updates that some read misses.
        reads: The number of reads that were checked.
        losses: The first loss of each read that has any.
    """

    acknowledged: int
    lost: Sequence[RequiredUpdate]
    reads: int
    losses: Sequence[Loss]

    @classmethod
    def measure(
        cls, updates: Iterable[Operation], collections: Iterable[tuple[Requirements, Sequence[CollectionRead]]]
    ) -> Extent:
        """Check the reads of each collection against its requirements. `updates` are those of the whole history."""
        lost: list[RequiredUpdate] = []
        losses: list[Loss] = []
        read_count = 0
        for requirements, reads in collections:
            found = requirements.losses(reads)
            lost += requirements.missed_by(loss.read for loss in found) if found else ()
            losses += found
            read_count += len(reads)
        return cls(sum(each.outcome is Kind.OK for each in updates), lost, read_count, losses)

    @property
    def lost_count(self) -> int:
        """The number of acknowledged updates that are lost."""
        return len({each.update.invocation for each in self.lost if each.update.outcome is Kind.OK})

    def evidence(self) -> dict[str, int]:
        """Return the counts for a verdict."""
        return {
            "acknowledged": self.acknowledged,
            "lost": self.lost_count,
            "final_reads": self.reads,
            "incomplete_reads": len(self.losses),
        }
