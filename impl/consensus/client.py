"""The client of the replicated store (Raft paper, §8; Ongaro's thesis, chapter 6)."""

from __future__ import annotations

from typing import ClassVar

from ..node import ClientOutbox, Context, Error, Invocation, NodeId, Reply, Request
from .messages import Answer, Open, Opened, Read, SessionExpired, Write
from .retrying import RetryingClient


class StoreClient(RetryingClient):
    """Actions: get, put, delete, cas (argument: the expected and the new value).

    An operation completes `ok` with its result, or `info` if the client's session has expired. It completes `fail` only
    if the request is malformed and no earlier attempt timed out.
    """

    read: ClassVar[str] = "get"
    """The read-only action. All other actions go through the log."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.since: int | None = None
        self.is_uncertain = False

    def on_invoke(self, invocation: Invocation, out: ClientOutbox) -> None:
        self.is_uncertain = False
        super().on_invoke(invocation, out)

    def first_request(self) -> Request:
        """Return the operation's request, or `Open` if a write first needs a session (thesis, 6.3)."""
        action, key, argument = self.invocation.action, self.invocation.key, self.invocation.argument
        if action == self.read:
            return Read(self.next_id(), key)
        if self.since is None:
            return Open(self.next_id())
        return Write(self.next_id(), action, key, argument, self.since)

    def on_timeout(self, request: Request) -> None:
        """Remember that a write that timed out may have been executed."""
        self.is_uncertain |= isinstance(request, Write)

    def on_reply(self, sender: NodeId, message: Reply, out: ClientOutbox) -> None:
        """Continue after opening a session, or complete the operation."""
        if isinstance(message, Opened):
            self.since = message.since
            self.start_request(self.first_request(), out)
            return
        self.finish_request(out)
        match message:
            case Answer():
                self.target = sender
                out.complete("ok", message.result)
            case Error() if message.definite and not self.is_uncertain:
                out.complete("fail", message.text)
            case SessionExpired():
                self.since = None
                out.complete("info", message.text)
            case _:
                out.complete("info", getattr(message, "text", None))
