"""The client protocol and the notes of the suite for sharded stores."""

from __future__ import annotations

from collections.abc import Mapping  # noqa: F401  # `help` resolves the alias `Value` here

from ..node import ClientOutbox, Context, Invocation, NodeId, Outbox, Request, Value
from .store import KeyValueClient

__all__ = ["MoveShard", "ShardClient", "ShardGet", "ShardNotes", "ShardPut"]


class ShardGet(Request, frozen=True):
    """A request for the value of a key in a shard. The result is None if the key is absent."""

    shard: int
    key: int


class ShardPut(Request, frozen=True):
    """A request to set the value of a key in a shard. The result is ignored."""

    shard: int
    key: int
    value: Value


class MoveShard(Request, frozen=True):
    """A request to make `to` the owner of a shard. The result is ignored, and may come before the move is complete."""

    shard: int
    to: NodeId


def shard_of(key: int, span_size: int) -> int:
    """Return the shard of a key. Shard 0 has the keys 1 to `span_size`, and so on."""
    return (key - 1) // span_size


class ShardClient(KeyValueClient):
    """The client of this protocol. The action `move` moves the shard of its key to the node in its argument.

    An operation on a shard or a node that does not exist fails without a request. Shrinking can produce one.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self._peers, self._span_size = context.peers, context.settings["span_size"]

    def on_invoke(self, invocation: Invocation, out: ClientOutbox, /) -> None:
        """Send the request to the invocation's node, or else to the last target."""
        lacks_target = invocation.action == "move" and invocation.argument not in self._peers
        if lacks_target or self._shard(invocation) >= len(self._peers):
            out.complete("fail", "there is no such shard or node")
        else:
            super().on_invoke(invocation, out)

    def request(self, msg_id: int, invocation: Invocation) -> Request:
        """Return the message for an operation."""
        shard, key = self._shard(invocation), int(str(invocation.key))
        match invocation.action:
            case "get":
                return ShardGet(msg_id, shard, key)
            case "put":
                return ShardPut(msg_id, shard, key, invocation.argument)
        return MoveShard(msg_id, shard, str(invocation.argument))

    def _shard(self, invocation: Invocation) -> int:
        return shard_of(int(str(invocation.key)), self._span_size)


class ShardNotes:
    """Records the notes of a sharded store in an outbox, as in `ShardNotes(out).serves(2)`."""

    def __init__(self, out: Outbox) -> None:
        self._out = out

    def serves(self, shard: int) -> None:
        """Record that the node serves a shard from now on. A node that starts records each shard that it serves."""
        self._out.note("serves", shard)

    def releases(self, shard: int) -> None:
        """Record that the node stops serving a shard, before it tells another node. A crash releases all shards."""
        self._out.note("releases", shard)
