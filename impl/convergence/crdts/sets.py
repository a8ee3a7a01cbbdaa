"""Set CRDTs with string elements (Shapiro et al. 2011, section 3.3, specifications 11, 12 and 15)."""

from __future__ import annotations

from types import NoneType
from typing import Any, ClassVar, Self

from ...node import Value
from .lattices import Actions, Growing, Observed, Update


class TwoPhaseSet(Growing, frozen=True):
    """A two-phase set: a removed element never returns, even through a concurrent add.

    Each entry records whether its element was removed. Only elements in the set can be removed.
    """

    actions: ClassVar[Actions] = {"add": (NoneType, str), "remove": (NoneType, str)}

    def prepare(self, update: Update) -> Update | None:
        """Reject the removal of an absent element, which could otherwise never be added."""
        is_allowed = update.action != "remove" or (update.argument, False) in self.entries
        return super().prepare(update) if is_allowed else None

    def delta(self, update: Update) -> Self:
        return type(self)(((update.argument, update.action == "remove"),))

    @property
    def value(self) -> Value:
        """The elements, sorted."""
        return tuple(element for element, is_removed in self.entries if not is_removed)


class GSet(TwoPhaseSet, frozen=True):
    """A grow-only set."""

    actions: ClassVar[Actions] = {"add": (NoneType, str)}


class OrSet(Observed, frozen=True):
    """An observed-remove set, in which an add wins over a concurrent remove. Only present elements can be removed."""

    actions: ClassVar[Actions] = TwoPhaseSet.actions

    def prepare(self, update: Update) -> Update | None:
        """Reject the removal of an absent element."""
        prepared = super().prepare(update)
        return prepared if prepared and (prepared.action == "add" or prepared.observed) else None

    def place(self, update: Update) -> Value:
        return update.argument

    @property
    def value(self) -> Value:
        """The elements, sorted."""
        entries: Any = self.entries
        return tuple(sorted({element for _, (element, _) in entries}))
