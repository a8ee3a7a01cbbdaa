"""The catalog client, which writes to the primary and spreads reads over all nodes."""

from __future__ import annotations

from typing import Final

from ...consensus.client import StoreClient
from ...node import ClientOutbox, Context, Invocation, NodeId, Reply, Request
from .messages import Consult

READS: Final = frozenset({"get", "search"})


class CatalogClient(StoreClient):
    """Actions: add, update (argument: a product), remove, get, search (key: a word; argument: max staleness in ns)."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.primary = self.replica = self.target

    def on_invoke(self, invocation: Invocation, out: ClientOutbox) -> None:
        """Start with the invocation's node, or else with the next replica for a read and the primary for a write."""
        if invocation.action in READS:
            self.replica = self.next_replica()
        self.target = self.replica if invocation.action in READS else self.primary
        super().on_invoke(invocation, out)

    def next_replica(self) -> NodeId:
        """Return the next node in round-robin order."""
        return self.nodes[(self.nodes.index(self.replica) + 1) % len(self.nodes)]

    def first_request(self) -> Request:
        """Return the operation's first request. Reads need no session."""
        action, key, argument = self.invocation.action, self.invocation.key, self.invocation.argument
        if action in READS:
            return Consult(self.next_id(), action, key, argument if isinstance(argument, int) else None)
        return super().first_request()

    def on_reply(self, sender: NodeId, message: Reply, out: ClientOutbox) -> None:
        """Remember the node that replied to a write as the primary."""
        super().on_reply(sender, message, out)
        if self.invocation.action not in READS:
            self.primary = self.target
