"""Which updates must have observed which others, under any replication semantics.

An update *covers* another if it was invoked after the other was acknowledged at the same replica. A removal also covers
an add if an earlier read at its replica returned the value, and no other add can have been the source of that read.
Add-wins, remove-wins, last-writer-wins and multi-value objects all agree that a covered update is superseded.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Mapping, Sequence

from ...histories.event import Kind, Operation
from .collection import replica_of

__all__ = ["covers", "last_by_replica", "prove_removal"]


def covers(later: Operation, earlier: Operation) -> bool:
    """Return whether `later` was invoked after `earlier` was acknowledged at the same replica."""
    return earlier.outcome is Kind.OK and earlier.precedes(later) and replica_of(earlier) == replica_of(later)


def last_by_replica(updates: Iterable[Operation]) -> dict[Hashable, Operation]:
    """Return the last acknowledged update of each replica. `updates` are in invocation order."""
    return {replica_of(each): each for each in updates if each.outcome is Kind.OK}


def prove_removal(
    adds: Sequence[Operation], removals: Mapping[Hashable, Operation], sightings: Iterable[Operation]
) -> list[Operation]:
    """Return the removals and reads that show that every add of one value is covered, or [] if some add may survive.

    Args:
        adds: The adds of the value that did not fail, in invocation order.
        removals: The last acknowledged removal of each replica.
        sightings: Reads that returned the value, and cannot have had it from the initial state.
    """
    proof: dict[int, Operation] = {}
    for add in adds:
        own = removals.get(replica_of(add))
        if own is not None and covers(own, add):
            proof[own.invocation] = own
            continue
        for read in sightings if add is adds[0] else ():
            removal = removals.get(replica_of(read))
            if removal is not None and read.precedes(removal) and all(map(read.precedes, adds[1:2])):
                proof |= {read.invocation: read, removal.invocation: removal}
                break
        else:
            return []
    return [*proof.values()]
