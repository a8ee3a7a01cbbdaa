"""The client of single-decree Paxos."""

from __future__ import annotations

from ...node import ClientOutbox, Context, Invocation, Message, NodeId, Request
from ..messages import Answer
from .messages import Learn, Propose


class PaxosClient:
    """Actions: propose (argument: a value) and learn. Both return the chosen value; learn may return null.

    The client tries the nodes in turn with the same `msg_id` until one replies. Proposing at several nodes is safe,
    because only one value is chosen.

    Settings: `retry_ns` (the timeout before trying the next node).
    """

    def __init__(self, context: Context) -> None:
        self.nodes = context.peers
        self.retry_ns: int = context.settings["retry_ns"]
        self.target = context.rng.choice(self.nodes)
        self.msg_id = 0
        self.request: Request | None = None

    def on_invoke(self, invocation: Invocation, out: ClientOutbox) -> None:
        """Start with the invocation's node, or else with the last target."""
        self.msg_id += 1
        self.target = invocation.node or self.target
        is_proposal = invocation.action == "propose"
        self.request = Propose(self.msg_id, invocation.argument) if is_proposal else Learn(self.msg_id)
        self.send(out)

    def send(self, out: ClientOutbox) -> None:
        assert self.request is not None
        out.send(self.target, self.request)
        out.set_timer("silence", self.retry_ns)

    def on_timer(self, name: str, out: ClientOutbox) -> None:  # noqa: ARG002  # there is only one timer
        """Try the next node after a timeout."""
        if self.request is not None:
            self.target = self.nodes[(self.nodes.index(self.target) + 1) % len(self.nodes)]
            self.send(out)

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox) -> None:  # noqa: ARG002  # any node may reply
        if self.request is not None and isinstance(message, Answer) and message.in_reply_to == self.msg_id:
            self.request = None
            out.cancel_timer("silence")
            out.complete("ok", message.result)
