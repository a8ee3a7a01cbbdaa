"""Messages and durable records of Raft.

Sections and figures refer to Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended
Version)". "Thesis" refers to Ongaro, "Consensus: Bridging Theory and Practice".
"""

from __future__ import annotations

from ...node import Message, NodeId, Request
from ..messages import Command, NoteValue, StoreImage


class Entry(Message, frozen=True):
    """A log entry: a command and the term in which a leader received it.

    An entry without a command is a leader's no-op (§8) or, if it has `members`, a new configuration (thesis, 4.1).
    """

    term: int
    command: Command | None = None
    members: tuple[NodeId, ...] | None = None

    @property
    def note_value(self) -> NoteValue:
        """The command as it appears in trace notes."""
        return None if self.command is None else self.command.note_value


class Ballot(Message, frozen=True):
    """A node's durable election state: `currentTerm` and `votedFor`.

    Records are numbered and alternate between two keys, so that a torn write leaves the previous one intact.
    """

    number: int
    term: int
    voted: NodeId | None


class Snapshot(Message, frozen=True):
    """A snapshot of the log up to and including `index`, whose entry has `term` (§7; thesis, 5.1).

    `members` is the configuration at that point, from the entry at `members_index` (0 for the initial one).
    """

    index: int
    term: int
    members_index: int
    members: tuple[NodeId, ...]
    image: StoreImage = StoreImage()


class RequestPreVote(Message, frozen=True):
    """Asks whether the receiver would vote for the sender in `term` (thesis, 9.6)."""

    term: int
    last_log_index: int
    last_log_term: int


class PreVote(Message, frozen=True):
    """The reply to a `RequestPreVote` for the term `asked`. `term` is the voter's current term."""

    term: int
    asked: int
    granted: bool


class RequestVote(Message, frozen=True):
    """A candidate's request for a vote (§5.2), with the position of its last log entry (§5.4.1)."""

    term: int
    last_log_index: int
    last_log_term: int


class RequestSuccessorVote(RequestVote, frozen=True):
    """The same from a candidate that has got `TimeoutNow`. A live leader is no reason to ignore it (thesis, 4.2.3)."""


class TimeoutNow(Message, frozen=True):
    """A leader's request that its successor start an election (thesis, 3.10)."""

    term: int


class Vote(Message, frozen=True):
    """The reply to `RequestVote`."""

    term: int
    granted: bool


class AppendEntries(Message, frozen=True):
    """A leader's request to replicate entries, or a heartbeat if there are none (§5.2, §5.3).

    `round` is the number of the leadership confirmation round, which reads wait for (thesis, 6.4).
    """

    term: int
    prev_log_index: int
    prev_log_term: int
    entries: tuple[Entry, ...]
    commit_index: int
    round: int


class Appended(Message, frozen=True):
    """The reply to `AppendEntries`, which echoes its `round` unless its term is stale.

    If `success` is true, the logs match up to `index`. Otherwise they match at most up to `index`.
    """

    term: int
    success: bool
    index: int
    round: int


class InstallSnapshot(Message, frozen=True):
    """A leader's snapshot for a follower that needs compacted entries (§7). The reply is `Appended`."""

    term: int
    snapshot: Snapshot
    round: int


class Change(Request, frozen=True):
    """An operator's request to add (`join`) or remove (`leave`) a member, or for a `leadership-transfer`."""

    action: str
    node: NodeId
