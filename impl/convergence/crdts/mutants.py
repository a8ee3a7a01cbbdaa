"""Mutants of the CRDT replica. Each breaks one rule, which a claim must detect.

The first ones break the replication protocol and affect every data type. The others break specific data types.
"""

from __future__ import annotations

from collections.abc import Mapping
from types import new_class
from typing import Any, Self

from msgspec.structs import replace

from ...mutants import mutants_in
from ...node import Outbox
from .lattices import Clock, DataType, Growing, Observed, Update
from .messages import Change, News
from .reference import TYPES, Replica
from .text import Rga, Stamp


class NoAntiEntropy(Replica):
    """Sends each update to each replica once, without anti-entropy."""

    def run_anti_entropy(self, out: Outbox) -> None:
        """Do nothing."""


class AcknowledgesBeforeSync(Replica):
    """Acknowledges an update before it is durable."""

    def persist(self, out: Outbox) -> None:
        out.store(("saved", self.saved.number % 2), self.saved)


class IgnoresGaps(Replica):
    """Applies deltas and updates without their causal dependencies, and marks those as applied."""

    def is_ready(self, news: News) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class AppliesTwice(Replica):
    """Applies an update again each time that it arrives together with new ones."""

    def is_duplicate(self, update: Update, clock: Clock) -> bool:  # noqa: ARG002  # the deliberate bug
        return False


def override_types(mixin: type[DataType], *names: str) -> Mapping[str, type[DataType]]:
    """Return the reference data types, with the methods of `mixin` overriding those of the named ones."""
    broken = {name: new_class(mixin.__name__, (mixin, TYPES[name]), {"frozen": True}) for name in names}
    return {**TYPES, **broken}


class _Replaced(DataType, frozen=True):
    def join(self, other: Self) -> Self:
        return other


class MergeReplaces(Replica):
    """Replaces its state with the received one instead of joining them."""

    types = override_types(_Replaced, *TYPES)


class _AddedUp(Growing, frozen=True):
    def join(self, other: Self) -> Self:
        counts: dict[Any, Any] = dict(self.entries)
        added = {place: counts.get(place, 0) + count for place, count in dict[Any, Any](other.entries).items()}
        return type(self)(tuple(sorted({**counts, **added}.items())))


class MergeAdds(Replica):
    """Adds the counts of two states instead of taking their maximum."""

    types = override_types(_AddedUp, "g-counter", "pn-counter")


class _Overwritten(Growing, frozen=True):
    def join(self, other: Self) -> Self:
        return type(self)(tuple(sorted((dict(self.entries) | dict(other.entries)).items())))


class MergeRevives(Replica):
    """Restores a removed element when it receives a state that still contains it."""

    types = override_types(_Overwritten, "2p-set", "rga")


class _InAdvance(DataType, frozen=True):
    def prepare(self, update: Update) -> Update | None:
        return Observed.prepare(self, update) if isinstance(self, Observed) else DataType.prepare(self, update)


class RemovesWhatIsNotThere(Replica):
    """Allows removing an element that the replica does not have."""

    types = override_types(_InAdvance, "2p-set", "or-set")


class _Timed(Growing, frozen=True):
    @staticmethod
    def rank(value: Any) -> Any:
        return value[0][0]


class TieByArrival(Replica):
    """Breaks ties between writes with the same timestamp by arrival order."""

    types = override_types(_Timed, "lww-register", "lww-map")


class LaggingClock(Replica):
    """Timestamps updates with a local counter that received updates do not advance."""

    def new_update(self, request: Change) -> Update:
        update = super().new_update(request)
        return replace(update, time=update.dot[1])


class _Forgetful(Observed, frozen=True):
    def prepare(self, update: Update) -> Update | None:
        prepared = super().prepare(update)
        return replace(prepared, observed=()) if prepared and prepared.action == "remove" else prepared


class RemoveForgetsObserved(Replica):
    """A remove does not record which entries it observed."""

    types = override_types(_Forgetful, "or-set", "or-map")


class _Single(Observed, frozen=True):
    def join(self, other: Self) -> Self:
        joined = super().join(other)
        last = {place: dot for dot, (place, _) in dict[Any, Any](joined.entries).items()}
        return replace(joined, entries=tuple(entry for entry in joined.entries if entry[0] in last.values()))


class DropsSiblings(Replica):
    """Keeps only one of several concurrent values."""

    types = override_types(_Single, "mv-register", "or-map")


class _Indexed(Rga, frozen=True):
    def prepare(self, update: Update) -> Update | None:
        return update if super().prepare(update) else None

    def delta(self, update: Update) -> Self:
        prepared = super().prepare(update)
        return super().delta(prepared) if prepared else type(self)()


class IndexInsert(Replica):
    """Replicates insertions and deletions by index, which may be a different position at another replica."""

    types = override_types(_Indexed, "rga")


class _OldestFirst(Rga, frozen=True):
    def children(self) -> Mapping[Stamp, list[Stamp]]:
        return {left: stamps[::-1] for left, stamps in super().children().items()}


class InsertsBehind(Replica):
    """Inserts after, instead of before, earlier insertions at the same position."""

    types = override_types(_OldestFirst, "rga")


MUTANTS = mutants_in(globals(), Replica)
