"""The node side of the Raft suite: its notes, and the protocol for membership changes and transfers."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Protocol

import msgspec

from ..node import ClientOutbox, Context, Invocation, Message, NodeId, Request, Value
from .store import KeyValueClient, Redirect, Result

__all__ = ["Join", "Leave", "MembershipClient", "RaftNotes", "TransferLeadership"]


class NoteSink(Protocol):
    """Anything that records notes, such as an `Outbox`."""

    def note(self, kind: str, /, *facts: Value) -> None:
        """Record an event in the trace."""
        ...


class RaftNotes:
    """The notes of the white-box tier, as in `RaftNotes(out).leads(term)`.

    Log indices start at 1. Record a change of durable state directly after the sync that makes it durable.
    """

    __slots__ = ("_out",)

    def __init__(self, out: NoteSink) -> None:
        self._out = out

    def restored(self, term: int, voted_for: NodeId | None, log_terms: Iterable[int], snapshot_index: int = 0) -> None:
        """Record what the node read from its disk. Call it first in `on_start`, even if the disk is empty.

        Args:
            term: The current term.
            voted_for: The node that it voted for in that term, or None.
            log_terms: The term of each log entry after `snapshot_index`, without any placeholder entry.
            snapshot_index: The last index that the node's snapshot covers, or 0.
        """
        terms = tuple(log_terms)
        if terms and terms[0] < 1:
            raise ValueError(f"log_terms begins with the term {terms[0]}; leave out the placeholder at index 0")
        self._out.note("restored", term, voted_for, snapshot_index + len(terms), snapshot_index)
        self._out.note("log_terms", snapshot_index + 1, terms)

    def voted(self, term: int, candidate: NodeId) -> None:
        """Record that the node voted for a candidate, which may be itself. A pre-vote is not a vote."""
        self._out.note("voted", term, candidate)

    def leads(self, term: int) -> None:
        """Record that the node won the election of `term`."""
        self._out.note("leads", term)

    def appended(self, index: int, term: int, command: object) -> None:
        """Record that the node, as leader or follower, stored an entry of `term`. A no-op has the command None.

        If the log had an entry of another term at this index, that entry and all later ones count as deleted.
        """
        self._out.note("appended", _checked(index), term, _as_value(command))

    def committed(self, index: int, term: int) -> None:
        """Record that the node's commit index advanced to `index`, where its log has an entry of `term`."""
        self._out.note("committed", _checked(index), term)

    def applied(
        self, index: int, term: int, command: object, client: NodeId | None = None, msg_id: int | None = None
    ) -> None:
        """Record that the node passed the entry of `term` at `index` to its state machine.

        Args:
            index: The index of the entry.
            term: The term of the entry.
            command: The command of the entry.
            client: The sender of the request, or None for a duplicate or a no-op. A failed `Cas` has its sender.
            msg_id: The ID of that request, or None.
        """
        self._out.note("applied", _checked(index), term, _as_value(command), client, msg_id)

    def acknowledged(self, index: int, term: int, client: NodeId, msg_id: int) -> None:
        """Record that the node replies to the write in this entry. Only the leader that appended it may do so.

        Nodes that record this note must note the same command in `appended` and `applied`, and leave out of `restored`
        the entries that conflict with their snapshot.

        They must also pass `client` and `msg_id` to `applied`, except for duplicates. `--tier white-box` can pass
        without this note, and without `committed` on followers.
        """
        self._out.note("acknowledged", _checked(index), term, client, msg_id)

    def truncated(self, first_index: int) -> None:
        """Record that the node deleted its entries from `first_index` on. This note is optional."""
        self._out.note("truncated", _checked(first_index))

    def installed(self, index: int, term: int) -> None:
        """Record that the node loaded a leader's snapshot, which ends with the entry of `term` at `index`."""
        self._out.note("installed", _checked(index), term)

    def configured(self, index: int, members: Iterable[NodeId]) -> None:
        """Record that the node now needs a majority of these members. `index` is that of their entry, or 0."""
        self._out.note("configured", index, tuple(sorted(members)))


def _checked(index: int) -> int:
    if index < 1:
        raise ValueError(f"a note has the log index {index}; number the entries from 1, as in the paper")
    return index


def _as_value(command: object) -> Value:
    """Return a JSON value for a command, which may contain messages and dataclasses."""
    value: Value = msgspec.to_builtins(command)
    return value


class Join(Request, frozen=True):
    """A request to add `node` to the cluster. Reply with `Result` once the change is committed, or if it already was."""

    node: NodeId


class Leave(Request, frozen=True):
    """A request to remove `node` from the cluster. It is answered like `Join`."""

    node: NodeId


class TransferLeadership(Request, frozen=True):
    """A request to make `node` the leader. It is repeated until `node` itself, as the leader, replies with `Result`."""

    node: NodeId


REQUESTS: Final = {"join": Join, "leave": Leave, "leadership-transfer": TransferLeadership}


class MembershipClient(KeyValueClient):
    """The operator that sends `Join`, `Leave` and `TransferLeadership`. It repeats a request until it gets a reply."""

    def __init__(self, context: Context) -> None:
        super().__init__(context, retries_writes=True)
        self._successor: NodeId | None = None

    def request(self, msg_id: int, invocation: Invocation) -> Request:
        """Return the message for a membership change or a transfer."""
        request = REQUESTS[invocation.action](msg_id, str(invocation.argument))
        self._successor = request.node if isinstance(request, TransferLeadership) else None
        return request

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox, /) -> None:
        """Keep asking if a node other than the successor confirms a transfer. It may only have begun."""
        if isinstance(message, Result) and self._successor not in {None, sender}:
            message = Redirect(message.in_reply_to, None)
        super().on_message(sender, message, out)
