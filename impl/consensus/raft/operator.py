"""The client that changes the members and the leader of a Raft cluster (Ongaro's thesis, chapter 4 and 3.10)."""

from __future__ import annotations

from ...node import ClientOutbox, Error, NodeId, Reply, Request
from ..messages import Answer
from ..retrying import RetryingClient
from .messages import Change


class RaftOperator(RetryingClient):
    """Actions: join, leave (argument: a node). They complete `ok` once the change is committed, or if it already was.

    The action leadership-transfer completes `ok` once its node leads.
    The client retries while another change is in progress. An impossible change completes `fail`.
    """

    def first_request(self) -> Request:
        return Change(self.next_id(), self.invocation.action, str(self.invocation.argument))

    def on_reply(self, sender: NodeId, message: Reply, out: ClientOutbox) -> None:
        match message:
            case Answer():
                self.finish_request(out)
                self.set_target(sender)
                out.complete("ok")
            case Error(code=Error.TEMPORARILY_UNAVAILABLE):
                self.pause(out)
            case _:
                self.finish_request(out)
                out.complete("fail", getattr(message, "text", None))
