"""Mutants of the stores at read committed and snapshot isolation. Each breaks one rule, which a claim must detect."""

from __future__ import annotations

from ...node import NodeId, Outbox, Outcome, Reply, Value
from . import mutants
from .messages import Decided, Prepare, Step
from .participant import updated
from .read_committed import ReadCommittedNode
from .snapshot import SnapshotClient, SnapshotNode


class ReadsUncommitted(ReadCommittedNode):
    """A read sees the writes of a prepared transaction, which may still abort."""

    def visible_row(self, key: int) -> Value:
        row = super().visible_row(key)
        for holder in self.prepared.values():
            for action, written, value in holder.steps:
                if action != "r" and written == key:
                    row = updated(row, action, value)
        return row


class TakesNoWriteLocks(ReadCommittedNode):
    """A participant always votes yes, so two shards can order the same transactions differently."""

    def is_conflict_free(self, request: Prepare) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class MissesOwnWrites(ReadCommittedNode):
    """A read returns the committed value, even after its transaction has written the key."""

    def read(self, steps: tuple[Step, ...]) -> tuple[Step, ...]:
        return tuple((action, key, self.rows.get(key) if action == "r" else value) for action, key, value in steps)


class KeepsAbortedLocks(ReadCommittedNode):
    """A participant ignores an abort, so the transaction's locks are never released."""

    def on_decided(self, message: Decided, out: Outbox) -> None:
        if message.decision == "commit":
            super().on_decided(message, out)


class AbortsWhilePrepared(mutants.AbortsWhilePrepared, ReadCommittedNode):
    """A participant aborts on a timeout after it has voted yes."""


class LastCommitterWins(SnapshotNode):
    """A participant lets a transaction overwrite a version that is newer than its snapshot."""

    def was_written_after(self, key: int, snapshot: int) -> bool:  # noqa: ARG002  # the deliberate bug
        return False


class ReadsPastLocks(SnapshotNode):
    """A read does not wait for a prepared transaction that belongs to its snapshot."""

    def must_wait(self, key: int, snapshot: int) -> bool:  # noqa: ARG002  # the deliberate bug
        return False


class CommitsBelowReads(SnapshotNode):
    """A participant adds a version to a snapshot in which the key was already read."""

    def was_read_since(self, key: int, commit: int) -> bool:  # noqa: ARG002  # the deliberate bug
        return False


class DecisionNotPersisted(mutants.DecisionNotPersisted, SnapshotNode):
    """The coordinator announces a commit without persisting it."""


class SnapshotPerRead(SnapshotClient):
    """The client takes a new snapshot for each read."""

    async def read(self, key: int) -> Reply:
        self.snapshot = None
        return await super().read(key)


class ForgetsSession(SnapshotClient):
    """The client does not carry its last timestamp over to its next transaction."""

    async def transact(self, coordinator: NodeId, steps: tuple[Step, ...]) -> tuple[Outcome, Value]:
        self.latest = 0
        return await super().transact(coordinator, steps)


READ_COMMITTED_MUTANTS = (ReadsUncommitted, TakesNoWriteLocks, MissesOwnWrites, KeepsAbortedLocks, AbortsWhilePrepared)
SNAPSHOT_MUTANTS = (
    LastCommitterWins,
    ReadsPastLocks,
    CommitsBelowReads,
    SnapshotPerRead,
    ForgetsSession,
    DecisionNotPersisted,
)
