"""A Raft node's durable state and configuration (Raft paper, figure 2, §6 and §7; Ongaro's thesis, 4.1).

A crash may corrupt the key being written, so no live record is overwritten in place. Ballots (records of the term and
vote) and snapshots alternate between two keys, and a log index is erased before a new entry is written to it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from ...node import Context, Key, NodeId, Outbox
from .log import RaftEntries
from .messages import Ballot, Entry, Snapshot


class Configuration(NamedTuple):
    """The configuration from the entry at `log_index` on. Index 0 is the initial configuration."""

    log_index: int
    members: tuple[NodeId, ...]


class Stable:
    """The durable state of a Raft node.

    A node that is not a member stays passive until it receives a configuration that includes it.
    """

    def __init__(self, context: Context) -> None:
        self.id = context.id
        stored = context.stored
        self.ballot = newest_ballot(stored)
        self.term = self.ballot.term
        self.voted = self.ballot.voted
        self.initial_members = context.peers
        self.snapshot, self.snapshot_copy = self.restore_snapshot(stored)
        self.log = self.restore_log(stored)
        self.stale_keys = find_stale_keys(stored, self.log)
        self.configurations = [self.configuration_of(self.snapshot)]
        for index in range(self.log.base + 1, self.log.last_index + 1):
            self.record_configuration(index, self.log[index].members)
        self.use_configuration(self.configurations[-1])

    def on_start(self, out: Outbox) -> None:
        """Record the recovered state in the trace, and finish any erasures that a crash interrupted."""
        if self.stale_keys:
            self.erase_rows(self.stale_keys, out)
        if self.ballot.number:
            out.note("restored", self.term, self.voted, self.log.last_index, self.snapshot.index)
        out.note("configured", *self.configurations[-1])

    # --- term and vote

    def persist_ballot(self, out: Outbox) -> None:
        """Persist `currentTerm` and `votedFor` before any message depends on them (figure 2)."""
        self.ballot = self.next_ballot()
        out.store(("ballot", self.ballot.number % 2), self.ballot)
        out.sync()

    def next_ballot(self) -> Ballot:
        """Return the next durable record. It includes the vote, or the node could vote again after a crash."""
        return Ballot(self.ballot.number + 1, self.term, self.voted)

    # --- the log

    def restore_log(self, stored: Mapping[Key, Any]) -> RaftEntries:
        """Recover the log (figure 2). Entries after the snapshot are kept only if they continue from it (§7)."""
        snapshot = self.snapshot
        log = RaftEntries(snapshot.index, snapshot.term)
        replaced = stored.get(("log", snapshot.index))
        if replaced is None or replaced.term == snapshot.term:
            while (entry := stored.get(("log", log.last_index + 1))) is not None:
                log.extend((entry,))
        return log

    def append(self, entries: Sequence[Entry], out: Outbox) -> None:
        """Append and persist entries before any reply (§5.3, figure 2). A configuration takes effect immediately."""
        first = self.log.last_index + 1
        self.log.extend(entries)
        self.persist_entries(first, entries, out)
        out.sync()
        for index, entry in enumerate(entries, first):
            out.note("appended", index, entry.term, entry.note_value)
            if entry.members is not None:
                self.record_configuration(index, entry.members)
                self.reconfigure(out)

    def persist_entries(self, first: int, entries: Iterable[Entry], out: Outbox) -> None:
        for index, entry in enumerate(entries, first):
            out.store(("log", index), entry)

    def truncate(self, first: int, out: Outbox) -> None:
        """Delete the entries from `first` on (§5.3). If they include a configuration, revert to the previous one."""
        self.erase_rows([("log", index) for index in range(self.log.last_index, first - 1, -1)], out)
        self.log.truncate(first)
        out.note("truncated", first)
        if self.configurations[-1].log_index >= first:
            self.configurations = [each for each in self.configurations if each.log_index < first]
            self.reconfigure(out)

    def erase_rows(self, rows: Iterable[Key], out: Outbox) -> None:
        """Erase rows and sync, because an index must be empty before it is written again."""
        for row in rows:
            out.erase(row)
        out.sync()

    # --- the configuration

    def record_configuration(self, index: int, members: tuple[NodeId, ...] | None) -> None:
        """Record an entry's configuration, if it has one (thesis, 4.1)."""
        if members is not None:
            self.configurations.append(Configuration(index, members))

    def reconfigure(self, out: Outbox) -> None:
        """Use the latest configuration in the log, whether or not it is committed (thesis, 4.1)."""
        self.use_configuration(self.configurations[-1])
        out.note("configured", *self.configurations[-1])

    def use_configuration(self, configuration: Configuration) -> None:
        """Require a majority of these members for elections and commitment (thesis, 4.1)."""
        self.members = configuration.members
        self.is_member = self.id in self.members
        self.others = tuple(member for member in self.members if member != self.id)
        self.majority = len(self.members) // 2 + 1

    def configuration_at(self, index: int) -> Configuration:
        return next(each for each in reversed(self.configurations) if each.log_index <= index)

    def configuration_of(self, snapshot: Snapshot) -> Configuration:
        """Return the latest configuration that the snapshot covers (§7)."""
        return Configuration(snapshot.members_index, snapshot.members)

    # --- snapshots

    def restore_snapshot(self, stored: Mapping[Key, Any]) -> tuple[Snapshot, int]:
        """Return the newest intact snapshot, or an empty one, and which of the two keys holds it (thesis, 5.1)."""
        copies = [(snapshot, copy) for copy in (0, 1) if (snapshot := stored.get(("snapshot", copy))) is not None]
        return max(copies, key=lambda each: each[0].index, default=(Snapshot(0, 0, 0, self.initial_members), 0))

    def persist_snapshot(self, out: Outbox) -> None:
        """Make the snapshot durable before the log is compacted (thesis, 5.1)."""
        self.snapshot_copy = 1 - self.snapshot_copy
        out.store(("snapshot", self.snapshot_copy), self.snapshot)
        out.sync()

    def replace_with_snapshot(self, snapshot: Snapshot, out: Outbox) -> None:
        """Replace the log up to the snapshot's index, or the whole log if the entry there conflicts (§7).

        Compacted entries may stay on disk until the next sync, or longer after a crash. A conflicting log is erased
        from its end, so a crash leaves later entries only if it also leaves the entry that reveals the conflict.
        """
        self.snapshot = snapshot
        self.persist_snapshot(out)
        first, last, index = self.log.base + 1, self.log.last_index, snapshot.index
        later: list[Configuration] = []
        if self.log.has_entry(index, snapshot.term):
            self.log.compact(index)
            for row in range(first, index + 1):
                out.erase(("log", row))
            later = [each for each in self.configurations if each.log_index > index]
        else:
            self.log = RaftEntries(index, snapshot.term)
            self.erase_rows([("log", row) for row in range(last, first - 1, -1)], out)
        previous = self.configurations[-1]
        self.configurations = [self.configuration_of(snapshot), *later]
        if self.configurations[-1] != previous:
            self.reconfigure(out)


def newest_ballot(stored: Mapping[Key, Any]) -> Ballot:
    """Return the newest intact ballot, or the initial one."""
    copies = [ballot for copy in (0, 1) if (ballot := stored.get(("ballot", copy))) is not None]
    return max(copies, key=lambda ballot: ballot.number, default=Ballot(0, 0, None))


def find_stale_keys(stored: Mapping[Key, Any], log: RaftEntries) -> list[Key]:
    """Return the log rows on disk that are not part of `log`, last first."""
    rows = sorted((key for key in stored if isinstance(key, tuple) and key[0] == "log"), reverse=True)
    return [row for row in rows if not log.base < row[1] <= log.last_index]
