"""The Raft key-value store with the note of the suite for linearizable stores, and its mutants."""

from __future__ import annotations

from typing import Final

from ..conformance.versions import StoreNotes
from ..consensus.raft import mutants as raft
from ..consensus.raft.messages import Entry
from ..consensus.raft.reference import Raft
from ..mutants import mutants_in
from ..node import Outbox


class VersionedStore(Raft):
    """A node that uses the log index of a write as the version of its key. Settings: those of Raft."""

    def apply(self, index: int, entry: Entry, out: Outbox) -> None:
        super().apply(index, entry, out)
        if entry.command is not None:
            StoreNotes(out).versioned(str(entry.command.key), index, self.store.get(entry.command.key))


class ReadsLocalState(raft.ReadsLocalState, VersionedStore):
    """Any node serves reads from its own copy, even during a partition."""


class AnswersBeforeCommit(raft.AnswersBeforeCommit, VersionedStore):
    """The leader acknowledges a write before a majority has it."""


class LogNotPersisted(raft.LogNotPersisted, VersionedStore):
    """Writes are kept only in memory."""


class NeverTimesOut(raft.NeverTimesOut, VersionedStore):
    """No node takes over from the first leader."""


MUTANTS: Final = mutants_in(globals(), VersionedStore, exclude=(VersionedStore,))
