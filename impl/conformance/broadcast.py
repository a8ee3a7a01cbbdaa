"""The client protocol and the notes of the suite for causal broadcast.

A node replies to a request with `Result`, with an `Error`, or not at all.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ..node import ClientOutbox, Context, Error, Invocation, Message, NodeId, Outbox, Request
from .replies import require_reply
from .store import RETRY_NS, Result

__all__ = ["Broadcast", "BroadcastClient", "BroadcastNotes", "ReadDelivered"]


class Broadcast(Request, frozen=True):
    """A request to broadcast a text to all nodes, including the receiver. The result is ignored."""

    text: str


class ReadDelivered(Request, frozen=True):
    """A request for the texts that the node has delivered. The result is a tuple of them, in delivery order."""


class BroadcastClient:
    """The client of this protocol. It talks only to the node that the invocation names.

    It repeats a read after `retry_ns` without a reply. An unanswered broadcast is sent again only if `retries_writes`
    is set, because a node that does not detect duplicates would broadcast it twice.

    Your own client gets the actions `broadcast`, whose argument is the text, and `read`, whose result is the tuple of
    texts. It must talk only to `invocation.node`. It may subclass this one, and override `request` and `on_message`.
    """

    def __init__(self, context: Context, *, retries_writes: bool = False) -> None:
        self._retry_ns: int = context.settings.get("retry_ns", RETRY_NS)
        self._retries_writes = retries_writes
        self._node = context.peers[0]
        self._invocation: Invocation | None = None
        self._msg_id = 0

    def request(self, msg_id: int, invocation: Invocation) -> Request:
        """Return the request for an invocation of `broadcast` or `read`."""
        return ReadDelivered(msg_id) if invocation.action == "read" else Broadcast(msg_id, str(invocation.argument))

    def on_invoke(self, invocation: Invocation, out: ClientOutbox, /) -> None:
        """Send the request."""
        self._invocation, self._node = invocation, invocation.node or self._node
        self._msg_id += 1
        self._send(invocation, out)

    def on_timer(self, _name: str, out: ClientOutbox, /) -> None:
        """Repeat the request."""
        if self._invocation is not None:
            self._send(self._invocation, out)

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox, /) -> None:
        """Complete the operation."""
        message = require_reply(sender, message, range(1, self._msg_id + 1))
        if self._invocation is None or message.in_reply_to != self._msg_id:
            return
        is_read, self._invocation = self._invocation.action == "read", None
        out.cancel_timer("silence")
        if isinstance(message, Error):
            # With retries, the network may duplicate a request, so that an error need not be the only reply.
            out.complete("fail" if message.definite and not self._retries_writes else "info", message.text)
        elif not isinstance(message, Result):
            raise TypeError(f"{sender} replied with {type(message).__name__}; expected Result or Error")
        else:
            out.complete("ok", message.value if is_read else None)

    def _send(self, invocation: Invocation, out: ClientOutbox) -> None:
        out.send(self._node, self.request(self._msg_id, invocation))
        if self._retries_writes or invocation.action == "read":
            out.set_timer("silence", self._retry_ns)


class BroadcastNotes:
    """Records the notes of the white-box tier, as in `BroadcastNotes(out).delivered(text)`."""

    def __init__(self, out: Outbox) -> None:
        self._out = out

    def posted(self, text: str, clock: Mapping[Any, int] | Sequence[int]) -> None:
        """Record that this node broadcasts a new message. Call it when the message gets its vector clock.

        Args:
            text: The text of the message.
            clock: The clock on the message: counts by node, or a sequence of counts in the order of `context.peers`.
        """
        self._out.note("posted", text, clock if isinstance(clock, Mapping) else tuple(clock), None, text)

    def delivered(self, text: str) -> None:
        """Record that this node delivers a message, after any wait in its queue. Optional for its own messages."""
        self._out.note("delivered", text)
