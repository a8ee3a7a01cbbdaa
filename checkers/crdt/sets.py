"""The specifications of CRDT sets: add-wins, observed-remove and two-phase.

An add-wins set contains an element if some visible add of it was not seen by any visible remove. A two-phase set
contains it if an add is visible and no remove is.

`ObservedRemove` and `TwoPhaseSet` follow Shapiro et al., "A comprehensive study of convergent and commutative
replicated data types" (2011), section 3.3: a replica may remove only an element that it contains (the precondition
`lookup`). `AddWins` follows Burckhardt et al. (2014) and has no such precondition.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import ClassVar

from ...histories.values import identity, to_json
from ..grouping import group_by
from ..verdict import Anomaly, CheckResult
from .execution import CrdtExecution, LocalOperation
from .specification import CrdtSpecification, elements_of, not_a_collection_reason


@dataclass(frozen=True, kw_only=True)
class SetSpecification(CrdtSpecification):
    """The base class of set specifications, which differ in which removes cancel an add.

    Cost: O(updates) per read, plus O(adds of its element) per visible remove.

    Attributes:
        add: The action name of adds. The argument is the element.
        remove: The action name of removes. The argument is the element.
    """

    add: str = "add"
    remove: str = "remove"
    remove_requires_presence: ClassVar[bool] = True
    """Whether a replica may remove only an element that it contains."""

    def cancels(self, remove: LocalOperation, add: LocalOperation) -> bool:
        """Return whether `remove` cancels `add`. Both have the same element."""
        raise NotImplementedError

    def check_updates(self, execution: CrdtExecution) -> Anomaly | None:
        """Check that each remove's element was in the set at its replica."""
        if not self.remove_requires_presence:
            return None
        for remove in execution.updates(self.remove):
            cancelers = self._canceled_before(remove, execution)
            if not remove.is_pending and None not in cancelers:
                why = f"It had seen {cancelers[0]}" if cancelers else "It had seen no add of the element"
                return Anomaly(
                    kind="removed-what-was-not-there",
                    explanation=(
                        f"{remove}",
                        why,
                        f"So {to_json(remove.argument)} was not in the set and could not be removed",
                    ),
                )
        return None

    def check_read(self, execution: CrdtExecution, read: LocalOperation) -> CheckResult:
        """Check that the read returned exactly the elements that have an uncanceled visible add."""
        result = elements_of(read)
        if result is None:
            return not_a_collection_reason(read)
        returned = {identity(element): element for element in result}
        adds = _by_element(execution.seen_by(read, self.add))
        removes = _by_element(
            each
            for each in execution.seen_by(read, self.remove)
            if not each.is_pending
            or not self.remove_requires_presence
            or None in self._canceled_before(each, execution)
        )
        for element, element_adds in adds.items():
            if element in returned:
                continue
            for add in element_adds:
                if not add.is_pending and not any(self._canceling(add, removes.get(element, ()))):
                    return _anomaly(
                        "missing-element", read, f"It saw {add}", self._explain_present(), _describe_missing(add)
                    )
        for element, value in returned.items():
            completed = [remove for remove in removes.get(element, ()) if not remove.is_pending]
            cancelers = [next(self._canceling(add, completed), None) for add in adds.get(element, ())]
            if None not in cancelers:
                why = self._explain_absent(adds.get(element, ()), cancelers)
                return _anomaly("extra-element", read, f"It returns {to_json(value)}", *why)
        if len(returned) < len(result):
            return _anomaly("repeated-element", read, "It returns an element more than once")
        return None

    def _canceling(self, add: LocalOperation, removes: Iterable[LocalOperation]) -> Iterator[LocalOperation]:
        return (remove for remove in removes if self.cancels(remove, add))

    def _canceled_before(self, remove: LocalOperation, execution: CrdtExecution) -> list[LocalOperation | None]:
        """Return, for each visible add of the remove's element, an earlier remove that certainly canceled it, or None."""
        element = _element(remove)
        adds = [each for each in execution.seen_by(remove, self.add) if _element(each) == element]
        removes = [each for each in execution.seen_by(remove, self.remove) if _element(each) == element]
        completed = [each for each in removes if not each.is_pending]
        return [next(self._canceling(add, completed), None) for add in adds]

    def _explain_present(self) -> str:
        return "It saw no remove of it"

    def _explain_absent(
        self, adds: Sequence[LocalOperation], cancelers: Sequence[LocalOperation | None]
    ) -> Iterator[str]:
        if not adds:
            yield "It saw no add of it"
        for canceler in cancelers[:1]:
            yield f"It saw {canceler}"


@dataclass(frozen=True, kw_only=True)
class AddWins(SetSpecification):
    """Add-wins set: a read returns the elements with a visible add that no visible remove had seen.

    Source: Burckhardt et al. (2014), figure 1.
    """

    name = "add-wins-set"
    remove_requires_presence = False

    def cancels(self, remove: LocalOperation, add: LocalOperation) -> bool:
        """Return whether the add was visible to the remove."""
        return add.id in remove.visible

    def _explain_present(self) -> str:
        return "No remove that it saw had seen that add, so the element is in the set"

    def _explain_absent(
        self, adds: Sequence[LocalOperation], cancelers: Sequence[LocalOperation | None]
    ) -> Iterator[str]:
        if not adds:
            yield "It saw no add of it"
        for add, canceler in zip(adds, cancelers, strict=True):
            yield f"{add} had been seen by {canceler}, which the read saw"


@dataclass(frozen=True, kw_only=True)
class ObservedRemove(AddWins):
    """OR-set: an add-wins set in which a replica removes only elements that it contains.

    Source: Shapiro et al. (2011), specification 15.
    """

    name = "observed-remove-set"
    remove_requires_presence = True


@dataclass(frozen=True, kw_only=True)
class TwoPhaseSet(SetSpecification):
    """2P-set: a read returns the elements with a visible add and no visible remove.

    Source: Shapiro et al. (2011), specification 12.
    """

    name = "two-phase-set"

    def cancels(self, remove: LocalOperation, add: LocalOperation) -> bool:  # noqa: ARG002  # the same for all adds
        """Return True: a remove cancels every add."""
        return True


def _by_element(updates: Iterable[LocalOperation]) -> Mapping[Hashable, list[LocalOperation]]:
    return group_by(updates, _element)


def _element(update: LocalOperation) -> Hashable:
    element: Hashable = identity(update.argument)
    return element


def _describe_missing(add: LocalOperation) -> str:
    return f"It does not return {to_json(add.argument)}"


def _anomaly(kind: str, read: LocalOperation, *lines: str) -> Anomaly:
    return Anomaly(kind=kind, explanation=(f"{read} saw {len(read.visible)} updates", *lines))
