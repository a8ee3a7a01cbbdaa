"""Counter CRDTs (Shapiro et al. 2011, section 3.1): each replica has its own count, and a read sums them."""

from __future__ import annotations

from types import NoneType
from typing import Any, ClassVar, Self

from ...node import Value
from .lattices import Actions, Growing, Update


class PnCounter(Growing, frozen=True):
    """A PN-counter, with separate totals of increments and decrements for each replica.

    An update is relative to the current totals, so it must be applied exactly once.
    """

    actions: ClassVar[Actions] = {"add": (NoneType, int)}

    def delta(self, update: Update) -> Self:
        node, amount = update.dot[0], self._amount(update)
        counts: dict[Any, Any] = dict(self.entries)
        key = (node, amount < 0)
        return type(self)(((key, counts.get(key, 0) + abs(amount)),))

    @property
    def value(self) -> Value:
        counts: dict[Any, int] = dict[Any, Any](self.entries)
        return sum(-count if is_negative else count for (_, is_negative), count in counts.items())

    @staticmethod
    def _amount(update: Update) -> int:
        assert isinstance(update.argument, int), "a prepared update adds an integer"
        return update.argument


class GCounter(PnCounter, frozen=True):
    """A grow-only counter, which rejects negative amounts."""

    def prepare(self, update: Update) -> Update | None:
        prepared = super().prepare(update)
        return prepared if prepared is not None and self._amount(prepared) >= 0 else None
