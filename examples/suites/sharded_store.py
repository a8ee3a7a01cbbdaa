"""A skeleton for the suite `sharded-store`.

As it is: each node serves its first shard and refuses moves, so the suite does not pass yet.

upheld conform sharded-store examples/suites/sharded_store.py
"""

from __future__ import annotations

from upheld.conformance import MS, Implementation, MoveShard, Redirect, Result, ShardGet, ShardPut
from upheld.impl.node import Context, Error, Message, NodeId, Outbox


class Node:
    """A member of the cluster. A new instance is created at each start and restart."""

    def __init__(self, context: Context) -> None:
        self.context = context
        self.owners = list(context.peers)  # Fill in: recover the owner of each shard, and the moves in progress.
        self.rows = dict(context.stored)

    def on_start(self, out: Outbox) -> None:
        """Start the timers. `ShardNotes` enables the white-box tier."""
        out.set_timer("tick", self.context.settings["retry_ns"])

    def on_timer(self, name: str, out: Outbox) -> None:
        """Fill in: send a moving shard again until its new owner has stored it."""

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        """Serve or redirect a request."""
        if not isinstance(message, ShardGet | ShardPut | MoveShard):
            return  # Fill in: the messages between nodes.
        owner = self.owners[message.shard]
        if owner != self.context.id:
            out.send(sender, Redirect(message.msg_id, owner))
        elif isinstance(message, ShardGet):
            out.send(sender, Result(message.msg_id, self.rows.get(("row", message.key))))
        elif isinstance(message, ShardPut):
            self.rows["row", message.key] = message.value
            out.store(("row", message.key), message.value)
            out.sync()
            out.send(sender, Result(message.msg_id))
        else:  # Fill in: stop serving the shard, make that durable, and send its rows to `message.to`.
            out.send(sender, Error(message.msg_id, Error.NOT_SUPPORTED, "shards cannot move yet"))


IMPLEMENTATION = Implementation(
    Node, settings={"retry_ns": 100 * MS}
)  # List every timeout, as a name that ends in _ns.
