"""What the checks of maps and lists share: whether the final reads cover the replicas, and the witness."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from ...histories.coverage import CoverageEntry
from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import identity
from ..grouping import by_key
from ..minimal import with_non_client_events
from ..verdict import Anomaly
from .anomalies import format_place
from .collection import replica_of
from .final_reads import NO_FINAL_READ, FinalReads
from .quiescence import Quiescence
from .uncovered import account_for_reads
from .witness import InvalidFinalState

__all__ = ["STICKY", "FinalResults", "account_for_editors", "why_unconfirmed", "with_counterexample"]

STICKY: Final = "a session without a named node is assumed to stay with one replica"


@dataclass(frozen=True)
class FinalResults:
    """The witness: the result of the final reads of each key.

    Attributes:
        results: The `content` of the result of each key that was not updated during the final reads.
        reads: Returns the reads of a history, each with one key.
        content: Returns the part of a read's result on which replicas must agree.
    """

    results: Mapping[Hashable, Hashable]
    reads: Callable[[History], Sequence[Operation]]
    content: Callable[[Operation], Hashable]

    def recheck(self, history: History) -> None:
        """Compare every final read with the witness. O(total size of the reads).

        Raises:
            InvalidFinalState: A final read returned something else.
        """
        final_reads, is_null_informative = FinalReads(history), history.header.nil_read == "absent"
        for read in self.reads(history):
            is_informative = read.outcome is Kind.OK and (read.result is not None or is_null_informative)
            is_compared = is_informative and read in final_reads and identity(read.key) in self.results
            if is_compared and self.content(read) != self.results[identity(read.key)]:
                raise InvalidFinalState(f"the read at event {read.invocation} returned another value")


def with_counterexample(anomaly: Anomaly, history: History, others: Sequence[Operation] = ()) -> Anomaly:
    """Return the anomaly with a history of its operations, and of `others` that it rests on without listing them."""
    operations = tuple({each.invocation: each for each in (*anomaly.operations, *others)}.values())
    return replace(anomaly, operations=operations, history=with_non_client_events(history, operations))


def why_unconfirmed(
    quiescence: Quiescence,
    reads: Sequence[Operation],
    updates: Sequence[Operation],
    content: Callable[[Operation], Hashable],
) -> str:
    """Return why final reads without a violation do not show that the replicas have converged, or "" if they do."""
    finals = quiescence.successful_finals(reads)
    if not finals:
        return NO_FINAL_READ
    if reason := quiescence.why_final_state_unknown(reads, updates):
        return reason
    if all(len(each) == 1 for each in finals.values()):
        return "no key has two final reads to compare; make a final read at every replica"
    last_updates = {key: each[-1] for key, each in by_key(updates).items()}
    finished = {(key, replica_of(read)) for key, each in finals.items() for read in each}
    latest = {(identity(each.key), replica_of(each)): each for each in reads if each.outcome is Kind.OK}
    readers = {replica for _, replica in finished}
    is_replica = not readers.isdisjoint(map(replica_of, updates))  # some tests start new clients for the final reads
    for (key, replica), read in latest.items() if is_replica else ():
        is_closing = key in finals and key in last_updates and last_updates[key].began < read.began
        if is_closing and (key, replica) not in finished and content(read) != content(finals[key][0]):
            return (
                f"the last read{format_place(read)} differs from the final reads, but may only be stale, because it "
                "is not final; make a final read there"
            )
    return ""


def account_for_editors(
    history: History, quiescence: Quiescence, reads: Sequence[Operation], updates: Sequence[Operation]
) -> list[CoverageEntry]:
    """Return an entry for the sessions without a named node that made updates but no final read."""
    readers = {replica_of(each) for each in reads if quiescence.is_final(each)}
    unread = {replica_of(each): each for each in updates if each.node is None and replica_of(each) not in readers}
    reason = "made updates but no final read, and no node is named, so its replica may not have been read"
    return account_for_reads("unread-sessions", [*unread.values()] if readers else [], reason, history)
