"""The client protocol of the suites for key-value stores, and its client.

A node replies to a request with `Result`, with `Redirect`, with an `Error`, or not at all.
"""

from __future__ import annotations

from collections.abc import Mapping  # noqa: F401  # `help` resolves the alias `Value` here
from typing import Final

from ..node import MS, ClientOutbox, Context, Error, Invocation, Message, NodeId, Reply, Request, Value
from .replies import require_reply

__all__ = ["Cas", "Delete", "Get", "KeyValueClient", "Put", "Redirect", "Result"]

RETRY_NS: Final = 100 * MS
"""The default of the setting `retry_ns`."""


class Get(Request, frozen=True):
    """A request for the value of a key. The result is None if the key is absent."""

    key: str


class Put(Request, frozen=True):
    """A request to set the value of a key. The result is ignored."""

    key: str
    value: Value


class Delete(Request, frozen=True):
    """A request to remove a key, which may be absent. The result is ignored."""

    key: str


class Cas(Request, frozen=True):
    """A request to set a key to `value` if it has the value `expected`, where None stands for an absent key.

    The result is whether the value was set.
    """

    key: str
    expected: Value
    value: Value


class Result(Reply, frozen=True):
    """The reply to a request that was executed."""

    value: Value = None


class Redirect(Reply, frozen=True):
    """The reply to a request that was not executed and never will be. `node` is the node to ask instead, if known."""

    node: NodeId | None = None


class KeyValueClient:
    """The client of this protocol.

    It follows redirects, and sends a `Get` to the next node after `retry_ns` without a reply. An unanswered write is
    sent again only if `retries_writes` is set, because a node that does not detect duplicates would execute it twice.
    In that case an `Error` never makes a write fail definitely, because another copy of the request may still arrive.

    Your own client gets the actions `get`, `put` (with the value), `delete` and `cas` (with `(expected, value)`), and
    must complete with the results of those requests. In the suites for replicated stores, it must contact
    `invocation.node` first if that is set.
    """

    def __init__(self, context: Context, *, retries_writes: bool = False) -> None:
        self._nodes = list(context.peers)
        self._retry_ns: int = context.settings.get("retry_ns", RETRY_NS)
        self._retries_writes = retries_writes
        self._target = context.rng.choice(self._nodes)
        self._invocation: Invocation | None = None
        self._msg_id = 0
        self._redirects = 0

    def on_invoke(self, invocation: Invocation, out: ClientOutbox, /) -> None:
        """Send the request to the invocation's node, or else to the last target."""
        self._invocation, self._target = invocation, invocation.node or self._target
        self._msg_id += 1
        self._redirects = 0
        self._send(invocation, out)

    def on_timer(self, _name: str, out: ClientOutbox, /) -> None:
        """Try the next node."""
        if self._invocation is not None:
            known = self._nodes.index(self._target) if self._target in self._nodes else -1
            self._target, self._redirects = self._nodes[(known + 1) % len(self._nodes)], 0
            self._send(self._invocation, out)

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox, /) -> None:
        """Complete the operation, or follow a redirect."""
        invocation = self._invocation
        message = require_reply(sender, message, range(1, self._msg_id + 1))
        if invocation is None or message.in_reply_to != self._msg_id:
            return
        if isinstance(message, Redirect):
            if sender == self._target:
                self._follow(message.node, invocation, out)
            return
        self._invocation = None
        out.cancel_timer("silence")
        out.cancel_timer("pause")
        if isinstance(message, Result):
            out.complete("ok", self.result(invocation, message.value))
        elif isinstance(message, Error):
            may_have_copy = self._retries_writes and invocation.action != "get"
            text = message.text
            if message.code == Error.TXN_CONFLICT:
                # The history has no error codes, and the checker of calm periods excuses a conflict by this word.
                text = f"conflict: {text}" if text else "conflict"
            out.complete("fail" if message.definite and not may_have_copy else "info", text)
        else:
            raise TypeError(f"{sender} replied with {type(message).__name__}; expected Result, Redirect or Error")

    def _follow(self, node: NodeId | None, invocation: Invocation, out: ClientOutbox) -> None:
        if not self._retries_writes and invocation.action != "get":
            self._msg_id += 1  # a duplicate of this redirect must not apply to the next attempt
        self._redirects += 1
        if node is None or node == self._target or self._redirects > len(self._nodes):
            out.cancel_timer("silence")
            out.set_timer("pause", self._retry_ns // 4)
        else:
            self._target = node
            self._send(invocation, out)

    def _send(self, invocation: Invocation, out: ClientOutbox) -> None:
        out.cancel_timer("pause")
        out.send(self._target, self.request(self._msg_id, invocation))
        if self._retries_writes or invocation.action == "get":
            out.set_timer("silence", self._retry_ns)

    def request(self, msg_id: int, invocation: Invocation) -> Request:
        """Return the message for an operation."""
        key = str(invocation.key)
        match invocation.action, invocation.argument:
            case "get", _:
                return Get(msg_id, key)
            case "put", value:
                return Put(msg_id, key, value)
            case "cas", (expected, value):
                return Cas(msg_id, key, expected, value)
        return Delete(msg_id, key)

    def result(self, invocation: Invocation, value: Value) -> Value:
        """Return the result of an operation whose `Result` has this value."""
        return value if invocation.action in {"get", "cas"} else None
