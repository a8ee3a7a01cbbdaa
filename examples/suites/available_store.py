"""A skeleton for the suite `available-store`.

As it is: each node serves its own copy, and nothing is replicated yet, so the replicas do not converge.

upheld conform available-store examples/suites/available_store.py
"""

from __future__ import annotations

from upheld.conformance import MS, Get, Implementation, Put, Result
from upheld.impl.node import Context, Message, NodeId, Outbox


class Node:
    """A replica. A new instance is created at each start and restart."""

    def __init__(self, context: Context) -> None:
        self.context = context
        self.values = dict(context.stored)

    def on_start(self, out: Outbox) -> None:
        """Start the timers."""
        out.set_timer("anti-entropy", self.context.settings["anti_entropy_ns"])

    def on_timer(self, name: str, out: Outbox) -> None:
        """Fill in: send the peers what they may have missed, and set the timer again."""

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        """Serve a request from this node's copy. Fill in: merge the writes of the peers."""
        if isinstance(message, Get):
            out.send(sender, Result(message.msg_id, self.values.get(message.key)))
        elif isinstance(message, Put):
            self.values[message.key] = message.value  # Fill in: give the write a timestamp.
            out.store(message.key, message.value)
            out.sync()
            out.send(sender, Result(message.msg_id))


IMPLEMENTATION = Implementation(
    Node,
    settings={"anti_entropy_ns": 200 * MS},  # List every timeout and period, as a name that ends in _ns.
    features=["read-your-writes"],  # Add the other session guarantees that the store keeps.
)
