"""Mutants of the primary-backup store."""

from __future__ import annotations

from typing import Final

from ...consensus.raft import mutants as raft
from ...consensus.raft.election import LEADER
from ...consensus.raft.messages import Entry
from ...mutants import mutants_in
from ...node import Outbox
from .reference import PrimaryBackupNode


class AcknowledgesEarly(raft.AnswersBeforeCommit, PrimaryBackupNode):
    """The primary acknowledges a write before any backup has it, so a failover can lose it."""


class PromotesStaleBackup(raft.NoLogFreshnessCheck, PrimaryBackupNode):
    """A backup that lacks acknowledged writes can become the primary."""


class NeverFailsOver(raft.NeverTimesOut, PrimaryBackupNode):
    """No backup takes over from the first primary."""


class NeverPersists(raft.LogNotPersisted, PrimaryBackupNode):
    """Writes are kept only in memory."""


class BackupSkipsDeletes(PrimaryBackupNode):
    """Only the primary applies deletes."""

    def apply(self, index: int, entry: Entry, out: Outbox) -> None:
        is_skipped = self.role != LEADER and entry.command is not None and entry.command.action == "delete"
        super().apply(index, Entry(entry.term) if is_skipped else entry, out)


MUTANTS: Final = mutants_in(globals(), PrimaryBackupNode)
