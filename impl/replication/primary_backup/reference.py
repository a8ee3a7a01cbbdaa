"""The reference primary-backup store. Raft provides replication and failover, as in the catalog.

An epoch is a term, and the sequence number of a write is its log index. Local reads see the committed entries.
"""

from __future__ import annotations

from collections.abc import Sequence

from ...conformance.primary_backup import GetLocal, PrimaryBackupNotes
from ...consensus.client import StoreClient
from ...consensus.machine import Outcome
from ...consensus.messages import Answer, Command
from ...consensus.raft.messages import Entry, Snapshot
from ...consensus.raft.reference import Raft
from ...node import Context, NodeId, Outbox, Request


class PrimaryBackupNode(Raft):
    """A node that also serves local reads, and records the notes of the suite. Settings: those of Raft."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.handlers[GetLocal] = self.on_get_local

    def on_get_local(self, sender: NodeId, message: GetLocal, out: Outbox) -> None:
        out.send(sender, Answer(message.msg_id, self.store.get(message.key)))

    def note_data(self, index: int, term: int, out: Outbox) -> None:
        PrimaryBackupNotes(out).holds(index, {str(key): value for key, value in self.store.data.items()}, epoch=term)

    def note_snapshot(self, out: Outbox) -> None:
        PrimaryBackupNotes(out).persisted(self.log.last_index)
        self.note_data(self.snapshot.index, self.snapshot.term, out)

    def on_start(self, out: Outbox) -> None:
        super().on_start(out)
        self.note_snapshot(out)

    def append(self, entries: Sequence[Entry], out: Outbox) -> None:
        super().append(entries, out)
        PrimaryBackupNotes(out).persisted(self.log.last_index)

    def apply(self, index: int, entry: Entry, out: Outbox) -> None:
        super().apply(index, entry, out)
        self.note_data(index, entry.term, out)

    def install(self, snapshot: Snapshot, out: Outbox) -> None:
        if self.is_newer(snapshot):
            super().install(snapshot, out)
            self.note_snapshot(out)

    def reply(self, index: int, term: int, command: Command, outcome: Outcome, out: Outbox) -> None:
        PrimaryBackupNotes(out).confirmed(index)
        super().reply(index, term, command, outcome, out)


class LocalReadClient(StoreClient):
    """A `StoreClient` with the further action `get-local`."""

    def first_request(self) -> Request:
        if self.invocation.action == "get-local":
            return GetLocal(self.next_id(), str(self.invocation.key))
        return super().first_request()
