"""The CRDT client, which represents one user at one replica."""

from __future__ import annotations

from ...node import Context, Invocation, NodeId, Outcome, Value
from ...sequential import SequentialClient, refusal
from .messages import Change, Changed, Read, Shown


class ObjectClient(SequentialClient):
    """Actions: read (result: the value), and those of the data type (result: the update's ID).

    The client stays with the replica that the first operation names, or a random one. It retries every `retry_ns` until
    it gets a reply.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.home: NodeId = ""

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        self.home = invocation.node or self.home or self.context.rng.choice(self.context.peers)
        is_read = invocation.action == "read"
        request = Read(0) if is_read else Change(0, invocation.action, invocation.key, invocation.argument)
        match await self.insist(self.home, request, every_ns=self.context.settings["retry_ns"]):
            case Shown(value=value):
                return "ok", value
            case Changed(update=update):
                return "ok", update
            case reply:
                return refusal(reply)
