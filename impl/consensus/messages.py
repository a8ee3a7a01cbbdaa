"""Messages between the clients and nodes of a replicated store, and the commands in its log.

"Thesis" refers to Ongaro, "Consensus: Bridging Theory and Practice", and § to sections of the Raft paper.
"""

from __future__ import annotations

from typing import Final, TypeAlias

from ..node import Error, Message, NodeId, Reply, Request, Value

NoteValue: TypeAlias = "tuple[str, Value, Value] | None"

EXPIRED: Final = 1001
"""The error code of `SessionExpired`. It is outside Maelstrom's range and is not definite."""


class Command(Message, frozen=True):
    """A write in the log, with the client and request that it came from.

    `since` is a commit index from before the client's first command. It distinguishes a new client from one whose
    session has expired.
    """

    client: NodeId
    msg_id: int
    action: str
    key: Value = None
    argument: Value = None
    since: int = 0

    @property
    def note_value(self) -> NoteValue:
        """The command as it appears in trace notes."""
        return (self.action, self.key, self.argument)


class StoreImage(Message, frozen=True):
    """A snapshot of the store. Sessions are (client, msg_id, log index, result), least recently used first."""

    data: tuple[tuple[Value, Value], ...] = ()
    sessions: tuple[tuple[NodeId, int, int, Value], ...] = ()
    forgotten_index: int = 0


class Open(Request, frozen=True):
    """A request for the value of `since` in a client's commands. Any node can serve it."""


class Opened(Reply, frozen=True):
    """The reply to `Open`: the node's commit index."""

    since: int


class Read(Request, frozen=True):
    """A request for the value of a key."""

    key: Value = None


class Write(Request, frozen=True):
    """A request to execute a command exactly once."""

    action: str
    key: Value = None
    argument: Value = None
    since: int = 0


class Answer(Reply, frozen=True):
    """The result of a successful request."""

    result: Value = None


class NotLeader(Error, frozen=True):
    """A redirect from a node that is not the leader (§8). `leader` names the leader, if known."""

    leader: NodeId | None = None


class SessionExpired(Error, frozen=True):
    """The client's session may have expired, so it is unknown whether the command was executed (thesis, 6.3)."""
