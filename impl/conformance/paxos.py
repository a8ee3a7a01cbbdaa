"""The client protocol of the suite for single-decree Paxos, and the notes of both Paxos suites."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import astuple, is_dataclass
from typing import Any, Final

import msgspec

from ..node import ClientOutbox, Context, Error, Invocation, Message, NodeId, Outbox, Request, Value
from .replies import require_reply
from .store import RETRY_NS, Redirect, Result

__all__ = ["Learn", "MultiPaxosNotes", "PaxosNotes", "Propose", "ProposerClient"]

BACKOFF_MAX: Final = 8
"""The longest wait of the client before jitter, as a multiple of `retry_ns`."""


class Propose(Request, frozen=True):
    """A request to propose a value, which is never None. The result is the chosen value, which may be another one."""

    value: Value


class Learn(Request, frozen=True):
    """A request for the chosen value. The result is None if the node has not learned it."""


class ProposerClient:
    """The client of this protocol. It repeats a request until it gets a result, because proposing twice is harmless.

    The waits are random and grow from `retry_ns` on, so that nodes that start a ballot for each request make progress.
    Each attempt goes to the node that the invocation names, or else to the next node.

    `retry_ns` defaults to `ballot_timeout_ns`, and to at least 300 ms. Your own client gets the actions `propose`,
    whose argument is the value, and `learn`. It must keep trying, and never complete a proposal with None.
    """

    def __init__(self, context: Context) -> None:
        self._context = context
        self._retry_ns: int = context.settings.get("retry_ns", RETRY_NS)
        self._invocation: Invocation | None = None
        self._msg_id = 0
        self._attempts = 0
        self._redirects = 0

    def request(self, msg_id: int, invocation: Invocation) -> Request:
        """Return the request for an invocation of `propose` or `learn`."""
        return Propose(msg_id, invocation.argument) if invocation.action == "propose" else Learn(msg_id)

    def on_invoke(self, invocation: Invocation, out: ClientOutbox, /) -> None:
        """Send the request."""
        self._invocation, self._msg_id, self._attempts = invocation, self._msg_id + 1, 0
        self._attempt(invocation, out)

    def on_timer(self, _name: str, out: ClientOutbox, /) -> None:
        """Repeat the request."""
        if self._invocation is not None:
            self._attempt(self._invocation, out)

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox, /) -> None:
        """Complete the operation or follow a redirect. After any other reply, wait for the next attempt."""
        invocation, peers = self._invocation, self._context.peers
        message = require_reply(sender, message, range(1, self._msg_id + 1))
        if invocation is None or message.in_reply_to != self._msg_id:
            return
        if isinstance(message, Result):
            if message.value is not None or invocation.action == "learn":
                self._invocation = None
                out.cancel_timer("silence")
                out.complete("ok", message.value)
        elif isinstance(message, Redirect):
            self._redirects += 1
            if message.node is not None and self._redirects <= len(peers):
                out.send(message.node, self.request(self._msg_id, invocation))
        elif not isinstance(message, Error):
            raise TypeError(f"{sender} replied with {type(message).__name__}; expected Result, Redirect or Error")

    def _attempt(self, invocation: Invocation, out: ClientOutbox) -> None:
        peers, wait_ns = self._context.peers, self._retry_ns * min(2**self._attempts, BACKOFF_MAX)
        out.send(invocation.node or peers[self._attempts % len(peers)], self.request(self._msg_id, invocation))
        out.set_timer("silence", wait_ns + self._context.rng.below(wait_ns))
        self._attempts, self._redirects = self._attempts + 1, 0


class PaxosNotes:
    """Records the notes of single-decree Paxos, as in `PaxosNotes(out).promised(ballot)`.

    A ballot is a number, or a tuple that starts with a number, such as `(round, node)`. The slot of the notes is None.

    A dataclass or struct counts as the tuple of its fields, and ballots are compared as Python compares these. A note
    may be repeated. A crash can come between a note and its sync or reply, so the claims ignore a note directly before
    a crash, and those about quorums count a crashed or paused node as a possible voter.
    """

    def __init__(self, out: Outbox) -> None:
        self._out = out

    def promised(self, ballot: Any) -> None:
        """Record that this acceptor promises a ballot. Call it after the sync and before the reply."""
        self._out.note("promised", _ballot(ballot))

    def accepted(self, ballot: Any, value: Any) -> None:
        """Record that this acceptor accepts a value. Call it after the sync and before the reply."""
        self._out.note("accepted", None, _ballot(ballot), _plain(value))

    def decided(self, value: Any) -> None:
        """Record that this node learns the chosen value."""
        self._out.note("decided", None, _plain(value))

    def acceptor_started(self, promised: Any, accepted: Any, *, is_final: bool = False) -> None:
        """Record the state of the acceptor at every start, including the first.

        Args:
            promised: The highest ballot promised, or None.
            accepted: The ballot of the accepted value, or None.
            is_final: Whether the node has replaced this state with the chosen value, and no longer votes.
        """
        self._out.note("acceptor_started", _ballot(promised), _ballot(accepted), *((True,) if is_final else ()))


class MultiPaxosNotes:
    """Records the notes of Multi-Paxos, as in `MultiPaxosNotes(out).decided(slot, command)`.

    Slots are integers, and ballots are as in `PaxosNotes`. A command is any JSON value, message or dataclass. It must
    be the same in all notes about it, so it cannot contain the ballot.
    """

    def __init__(self, out: Outbox) -> None:
        self._out = out

    def promised(self, ballot: Any, slot: int | None = None) -> None:
        """Record that this acceptor promises a ballot for one slot, or for all. Call it after the sync."""
        self._out.note("promised", _ballot(ballot), *(() if slot is None else (slot,)))

    def accepted(self, slot: int, ballot: Any, command: Any) -> None:
        """Record that this acceptor accepts a command. Call it after the sync and before the reply."""
        self._out.note("accepted", _slot(slot), _ballot(ballot), _plain(command))

    def decided(self, slot: int, command: Any) -> None:
        """Record that this node learns the chosen command of a slot."""
        self._out.note("decided", _slot(slot), _plain(command))

    def proposed(self, command: Any) -> None:
        """Record that this node is about to propose a command, which may be a no-op or that of an earlier ballot."""
        self._out.note("proposed", _plain(command))

    def applied(self, slot: int, command: Any, client: NodeId, msg_id: int) -> None:
        """Record that a client's request takes effect on this node's state machine. A duplicate has no effect."""
        self._out.note("applied", _slot(slot), 0, _plain(command), client, msg_id)

    def acceptor_started(self, promised: Any, accepted: Mapping[int, Any], *, compacted: int | None = None) -> None:
        """Record the state of the acceptor at every start, including the first.

        Args:
            promised: The highest ballot promised, or None. If promises are per slot, a mapping from slots to ballots.
            accepted: The ballot of the accepted command in each slot.
            compacted: The last slot whose acceptor state was discarded because its command is chosen, if any.
        """
        promises = _by_slot(promised) if isinstance(promised, Mapping) else _ballot(promised)
        self._out.note("acceptor_started", promises, _by_slot(accepted), *(() if compacted is None else (compacted,)))


def _slot(slot: int | None) -> int:
    """Return the slot. None is refused, because the checkers would take the note for one of single-decree Paxos."""
    if slot is None:
        raise TypeError("the slot of a note must be an integer, got None; use PaxosNotes for single-decree Paxos")
    return slot


def _by_slot(ballots: Mapping[Any, Any]) -> Value:
    """Return pairs of a slot and a ballot. The slots of a program are the keys of a JSON object, which are strings."""
    return tuple((int(slot), _ballot(ballot)) for slot, ballot in ballots.items() if ballot is not None)


def _ballot(ballot: Any) -> Any:
    """Return a ballot with its fields as a tuple, if it is a struct or a dataclass."""
    if isinstance(ballot, msgspec.Struct):
        return msgspec.structs.astuple(ballot)
    return astuple(ballot) if is_dataclass(ballot) and not isinstance(ballot, type) else ballot


def _plain(value: Any) -> Any:
    """Return a value with its messages and dataclasses converted to JSON values."""
    return msgspec.to_builtins(value, enc_hook=lambda each: dict(each) if isinstance(each, Mapping) else vars(each))
