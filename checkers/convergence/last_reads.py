"""The last read of each replica, where it is not a final read.

Such a read may be merely stale, so by itself it does not refute eventual consistency. But if it lacks an acknowledged
element, nothing shows that the element ever arrived, and the history is not upheld.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property

from ...histories.event import Kind, Operation
from ...histories.values import to_json
from .anomalies import format_place
from .collection import CollectionRead, replica_of
from .final_reads import FinalReads
from .losses import Requirements

__all__ = ["LastReads"]


class LastReads:
    """The reads at the end of one collection's history.

    Attributes:
        final: The successful final reads.
        last: The last successful read of each replica that has no successful final read.
    """

    def __init__(
        self, reads: Sequence[CollectionRead], operations: Sequence[Operation], read: str, final_reads: FinalReads
    ) -> None:
        """Take the successful reads and all operations of the collection, both in invocation order."""
        self._reads, self._operations, self._read, self._final_reads = reads, operations, read, final_reads
        self.final = [each for each in reads if each.operation in final_reads]
        finished = {replica_of(each.operation) for each in self.final}
        latest = {replica_of(each.operation): each for each in reads}
        self.last = [each for replica, each in latest.items() if replica not in finished]

    @cached_property
    def last_update(self) -> Operation | None:
        """The update that was acknowledged last or, if it is indeterminate, invoked last. None if there is none."""
        updates = (each for each in self._operations if each.action != self._read and each.outcome is not Kind.FAIL)
        return max(updates, key=_last_position, default=None)

    @cached_property
    def closing(self) -> list[CollectionRead]:
        """Those of `last` that began after every update."""
        end = -1 if self.last_update is None else _last_position(self.last_update)
        return [each for each in self.last if each.operation.began > end]

    @cached_property
    def trailing(self) -> list[CollectionRead]:
        """Those of `last` after which no other read began."""
        return [each for each in self.last if not each.operation.precedes(self._reads[-1].operation)]

    def why_unconfirmed(self, requirements: Requirements) -> str:
        """Return why some replica may have lost an update although no final read shows that, or "" if none may have."""
        losses = requirements.losses(self._representative())
        if not losses:
            return ""
        required, read = losses[0]
        element, place = to_json(required.update.argument), format_place(read.operation)
        wrong = (
            f"lacks {element}, which may be lost" if required.is_add else f"has {element}, whose removal may be lost"
        )
        advice = "make a final read there" if self.final else self._final_reads.advice
        return f"the last read{place} {wrong} or only delayed, because that read is not final; {advice}"

    def _representative(self) -> list[CollectionRead]:
        """Return those of `last` that are the latest evidence about a replica.

        A process stands for a replica only as long as it runs: Jepsen replaces it after an indeterminate operation, and
        some tests start new processes for the final reads.
        """
        chosen = {id(each) for each in (*self.trailing, *(each for each in self.last if each.operation.node))}
        earlier = [each for each in self._operations if each not in self._final_reads]
        known = {replica_of(each) for each in earlier}
        retired = {
            replica
            for replica, each in {replica_of(each): each for each in self._operations}.items()
            if each.is_pending and each not in self._final_reads
        }
        if not self.final or any(replica_of(each.operation) in known for each in self.final):
            chosen |= {id(each) for each in self.closing if not self.final or replica_of(each.operation) not in retired}
        return [each for each in self.last if id(each) in chosen]


def _last_position(update: Operation) -> int:
    return update.began if update.ended is None else update.ended
