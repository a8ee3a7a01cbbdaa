"""The directory client, which looks up the key's owner for every operation and then contacts it."""

from __future__ import annotations

from ...consensus import messages as log
from ...consensus.retrying import RetryingClient
from ...node import ClientOutbox, Context, Invocation, NodeId, Outcome, Reply, Request, Value
from ...sequential import refusal
from ..messages import Answer, Ask, Elsewhere, Moving, span_fields


class DirectoryClient(RetryingClient):
    """Actions: get, put (argument: a value), move (argument: the target node), locate (result: the listed owner).

    An operation fails, and may be retried, while its key is migrating. A write is indeterminate instead if a shard has not
    answered an earlier copy, which may have taken effect.

    Attributes:
        directory_node: The node that last served a directory lookup.
        writes: The number of writes that this client has invoked.
        has_unanswered_write: Whether a shard has timed out on the current operation, and that is a write.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.id = context.id
        self.directory_node = self.target
        self.writes = 0
        self.has_unanswered_write = False

    def on_invoke(self, invocation: Invocation, out: ClientOutbox) -> None:
        self.writes += invocation.action == "put"
        self.has_unanswered_write = False
        self.target = self.directory_node
        super().on_invoke(invocation, out)

    def first_request(self) -> Request:
        """Return the directory lookup for the key."""
        return log.Read(self.next_id(), self.invocation.key)

    def on_reply(self, sender: NodeId, message: Reply, out: ClientOutbox) -> None:
        """Contact the reported owner, or complete the operation."""
        match message:
            case log.Answer(result=(str(owner), _)) if self.invocation.action == "locate":
                self.finish_request(out)
                out.complete("ok", owner)
            case log.Answer(result=(str(owner), int(epoch))):
                self.directory_node = sender
                self.send_to_shard(owner, epoch, out)
            case Elsewhere():
                self.send_to_shard(message.span.owner, message.span.epoch, out)
            case _:
                self.finish_request(out)
                outcome, result = self.outcome_of(message)
                out.complete("info" if outcome == "fail" and self.has_unanswered_write else outcome, result)

    def send_to_shard(self, owner: NodeId, epoch: int, out: ClientOutbox) -> None:
        """Send the operation to a shard."""
        action, key, argument = self.invocation.action, self.invocation.key, self.invocation.argument
        assert isinstance(key, int)
        match action:
            case "put":
                argument = (argument, self.id, self.writes)
            case "move":
                argument = (key, argument)
        self.target = owner
        self.start_request(Ask(self.next_id(), action, key, argument, epoch), out)

    def on_timer(self, name: str, out: ClientOutbox) -> None:
        """Look the key up again if a shard times out, because the key may have moved."""
        if isinstance(self.request, Ask):
            self.has_unanswered_write = self.invocation.action == "put"
            self.target = self.directory_node
            self.start_request(self.first_request(), out)
        else:
            super().on_timer(name, out)

    def outcome_of(self, reply: Reply) -> tuple[Outcome, Value]:
        """Return the outcome and result for a final reply."""
        match reply:
            case Answer():
                return "ok", reply.result
            case Moving() if self.invocation.action == "move":
                return "ok", span_fields(reply.span)
            case Moving():
                return "fail", "the key is changing hands; try again"
            case log.Answer():
                return "fail", "there is no such key"
        return refusal(reply)
