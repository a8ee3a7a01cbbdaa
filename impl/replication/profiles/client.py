"""The profile client, which talks to one primary at a time."""

from __future__ import annotations

from ...node import Context, Invocation, NodeId, Outcome, Value
from ...sequential import SequentialClient, refusal
from .messages import Done, Found, Get, Put


class ProfileClient(SequentialClient):
    """Actions: put (argument: a value) and get. The key is a user and a field, such as "ann.city".

    The client contacts the invocation's node, or else the previous one, and retries until it gets a reply.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.retry_ns: int = context.settings["retry_ns"]
        self.home: NodeId = context.rng.choice(context.peers)

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        self.home = invocation.node or self.home
        user, _, name = str(invocation.key).partition(".")
        request = Get(0, user, name) if invocation.action == "get" else Put(0, user, name, invocation.argument)
        reply = await self.insist(self.home, request, every_ns=self.retry_ns)
        match reply:
            case Done():
                return "ok", None
            case Found(value=value):
                return "ok", value
        return refusal(reply)
