"""The client of user profiles: somebody at one of the primaries."""

from __future__ import annotations

from ...node import Context, Invocation, NodeId, Outcome, Value
from ...sequential import SequentialClient, refusal
from .messages import Done, Found, Get, Put


class ProfileClient(SequentialClient):
    """Actions: put (argument: a value) and get; the key is a user and a field, such as "ann.city".

    It turns to the node that the operation names, else to that of the operation before, and asks until it is answered.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.retry_ns: int = context.settings["retry_ns"]
        self.home: NodeId = context.rng.choice(context.peers)

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        """Ask one primary."""
        self.home = invocation.node or self.home
        user, _, name = str(invocation.key).partition(".")
        request = Get(0, user, name) if invocation.action == "get" else Put(0, user, name, invocation.argument)
        answer = await self.insist(self.home, request, every_ns=self.retry_ns)
        match answer:
            case Done():
                return "ok", None
            case Found(value=value):
                return "ok", value
        return refusal(answer)
