"""Sets: whether an element is there that was added and removed.

In the add-wins set it is when some add of it was seen that no seen remove had seen; in the two-phase set, when no remove was
seen. The sets of Shapiro and others (A comprehensive study of convergent and commutative replicated data types, 2011,
section 3.3), `ObservedRemove` and `RemovedForGood`, let a replica remove only what is in the set there (precondition `lookup`);
that of Burckhardt and others (2014), `AddWins`, lets it remove anything.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import ClassVar

from ...histories.values import identity, to_json
from ..grouping import grouped
from ..verdict import Anomaly, Objection
from .execution import CrdtExecution, LocalOperation
from .judging import OfReads, elements_of, no_collection


@dataclass(frozen=True, kw_only=True)
class OfReplicatedSets(OfReads):
    """What the sets have in common; they differ in which removes take an add away.

    O(updates) for each read, and for each remove among them O(adds of its element).

    Attributes:
        add, remove: the actions; their argument is the element.
    """

    add: str = "add"
    remove: str = "remove"
    removes_what_is_there: ClassVar[bool] = True
    """Whether a replica may remove only what is in the set there."""

    def takes_away(self, remove: LocalOperation, add: LocalOperation) -> bool:
        """Whether whoever saw that remove does not show the element for the sake of that add; both are of one element."""
        raise NotImplementedError

    def look_at_updates(self, execution: CrdtExecution) -> Anomaly | None:
        """A remove of what its replica did not have."""
        if not self.removes_what_is_there:
            return None
        for remove in execution.updates(self.remove):
            takers = self._takers_before(remove, execution)
            if not remove.is_pending and None not in takers:
                why = f"It had seen {takers[0]}" if takers else "It had seen no add of the element"
                return Anomaly(
                    kind="removed-what-was-not-there",
                    story=(f"{remove}", why, f"So {to_json(remove.argument)} was not there, and could not be removed"),
                )
        return None

    def look(self, execution: CrdtExecution, read: LocalOperation) -> Objection:
        """What there is to say against a read."""
        result = elements_of(read)
        if result is None:
            return no_collection(read)
        shown = {identity(element): element for element in result}
        adds = _by_element(execution.seen_by(read, self.add))
        removes = _by_element(
            each
            for each in execution.seen_by(read, self.remove)
            if not each.is_pending or not self.removes_what_is_there or None in self._takers_before(each, execution)
        )
        for element, mine in adds.items():
            if element in shown:
                continue
            for add in mine:
                if not add.is_pending and not any(self._takers(add, removes.get(element, ()))):
                    return _anomaly("missing-element", read, f"It saw {add}", self._why_there(), _not_shown(add))
        for element, value in shown.items():
            settled = [remove for remove in removes.get(element, ()) if not remove.is_pending]
            takers = [next(self._takers(add, settled), None) for add in adds.get(element, ())]
            if None not in takers:
                why = self._why_not(adds.get(element, ()), takers)
                return _anomaly("extra-element", read, f"It shows {to_json(value)}", *why)
        return None

    def _takers(self, add: LocalOperation, removes: Iterable[LocalOperation]) -> Iterator[LocalOperation]:
        return (remove for remove in removes if self.takes_away(remove, add))

    def _takers_before(self, remove: LocalOperation, execution: CrdtExecution) -> list[LocalOperation | None]:
        """For each add of its element that a remove had seen, who had taken it away before; None: maybe nobody."""
        element = _element(remove)
        adds = [each for each in execution.seen_by(remove, self.add) if _element(each) == element]
        removes = [each for each in execution.seen_by(remove, self.remove) if _element(each) == element]
        settled = [each for each in removes if not each.is_pending]
        return [next(self._takers(add, settled), None) for add in adds]

    def _why_there(self) -> str:
        return "It saw no remove of it"

    def _why_not(self, adds: Sequence[LocalOperation], takers: Sequence[LocalOperation | None]) -> Iterator[str]:
        if not adds:
            yield "It saw no add of it"
        for taker in takers[:1]:
            yield f"It saw {taker}"


@dataclass(frozen=True, kw_only=True)
class AddWins(OfReplicatedSets):
    """Reads return the elements of adds that no remove among what they saw had seen (Burckhardt et al. 2014, figure 1)."""

    name = "add-wins-set"
    removes_what_is_there = False

    def takes_away(self, remove: LocalOperation, add: LocalOperation) -> bool:
        """A remove takes away the adds that it had seen."""
        return add.id in remove.visible

    def _why_there(self) -> str:
        return "No remove that it saw had seen that add, so the element is there"

    def _why_not(self, adds: Sequence[LocalOperation], takers: Sequence[LocalOperation | None]) -> Iterator[str]:
        if not adds:
            yield "It saw no add of it"
        for add, taker in zip(adds, takers, strict=True):
            yield f"{add} had been seen by {taker}, which the read saw"


@dataclass(frozen=True, kw_only=True)
class ObservedRemove(AddWins):
    """An add-wins set from which a replica removes only what is there (Shapiro et al. 2011, specification 15)."""

    name = "observed-remove-set"
    removes_what_is_there = True


@dataclass(frozen=True, kw_only=True)
class RemovedForGood(OfReplicatedSets):
    """Reads return the elements of which they saw an add and no remove (Shapiro et al. 2011, specification 12)."""

    name = "two-phase-set"

    def takes_away(self, remove: LocalOperation, add: LocalOperation) -> bool:  # noqa: ARG002  # it is the same for all adds
        """A remove takes away every add."""
        return True


def _by_element(updates: Iterable[LocalOperation]) -> Mapping[Hashable, list[LocalOperation]]:
    return grouped(updates, _element)


def _element(update: LocalOperation) -> Hashable:
    element: Hashable = identity(update.argument)
    return element


def _not_shown(add: LocalOperation) -> str:
    return f"It does not show {to_json(add.argument)}"


def _anomaly(kind: str, read: LocalOperation, *lines: str) -> Anomaly:
    return Anomaly(kind=kind, story=(f"{read} saw {len(read.visible)} updates", *lines))
