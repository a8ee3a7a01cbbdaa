"""The record of the updates that a replica was given, kept without looking into the library's data.

A library may hold an update back until its dependencies arrive. States, deltas and saved data need not contain such an
update, but they may. The ledger therefore separates what a replica certainly has from what it may have.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True)
class Update:
    """The update of one edit.

    Attributes:
        id: Its origin and a number, such as `n1/3`.
        origin: The node that made the edit.
        dependencies: The ids of all updates that its origin may have had.
        payload: The argument for the adapter's `apply`.
        is_exported: Whether the payload came from `export`, so that it may contain its dependencies.
    """

    id: str
    origin: str
    dependencies: frozenset[str]
    payload: Any
    is_exported: bool


@dataclass(frozen=True, slots=True)
class Ledger:
    """The updates of one replica.

    Attributes:
        given: The updates that it was given, by id, in the order of arrival.
        applied: The given updates that the library cannot be holding back.
        maybe: The other updates that may have arrived as part of something else.
    """

    given: Mapping[str, Update] = field(default_factory=dict)
    applied: frozenset[str] = frozenset()
    maybe: frozenset[str] = frozenset()

    @property
    def possible(self) -> frozenset[str]:
        """The ids of all updates that the replica may have."""
        return self.maybe.union(self.given)

    @property
    def is_settled(self) -> bool:
        """Whether the replica has exactly the applied updates."""
        return not self.maybe and len(self.applied) == len(self.given)

    def applied_updates(self) -> list[Update]:
        """Return the updates that a state or saved data must contain."""
        return [update for update in self.given.values() if update.id in self.applied]

    def allows(self, update: Update, delivery: str) -> bool:
        """Return whether delivering an update now keeps this order: `any`, `fifo` or `causal`."""
        prefix = "" if delivery == "causal" else f"{update.origin}/"
        return delivery == "any" or all(each in self.given for each in update.dependencies if each.startswith(prefix))

    def adding(self, updates: Sequence[Update], maybe: Collection[str] = (), *, are_applied: bool) -> Ledger:
        """Return the ledger with more updates. They are applied if they are local or come as a state or a delta."""
        given = {**self.given, **{update.id: update for update in updates}}
        applied = {*self.applied, *(update.id for update in updates if are_applied)}
        while ready := [name for name in given if name not in applied and given[name].dependencies <= applied]:
            applied.update(ready)
        return Ledger(given, frozenset(applied), self.maybe.union(maybe).difference(given))

    def after_restart(self) -> Ledger:
        """Return the ledger of a replica that was loaded from saved data."""
        return Ledger().adding(self.applied_updates(), self.possible, are_applied=True)
