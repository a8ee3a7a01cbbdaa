"""The client of a replicated object: one user at one replica."""

from __future__ import annotations

from ...node import Context, Invocation, NodeId, Outcome, Value
from ...sequential import SequentialClient, refusal
from .messages import Change, Changed, Read, Shown


class ObjectClient(SequentialClient):
    """Actions: read (result: the value), and those of the data type (result: the name of the update).

    It stays with its replica: the one that the first operation names, else one that its dice choose. It repeats a request
    after each `retry_ns` until it is answered.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.home: NodeId = ""

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        """Ask the home replica."""
        self.home = invocation.node or self.home or self.context.rng.choice(self.context.peers)
        is_read = invocation.action == "read"
        request = Read(0) if is_read else Change(0, invocation.action, invocation.key, invocation.argument)
        match await self.insist(self.home, request, every_ns=self.context.settings["retry_ns"]):
            case Shown(value=value):
                return "ok", value
            case Changed(update=update):
                return "ok", update
            case answer:
                return refusal(answer)
