"""A skeleton for the suite `linearizable-store`.

As it is: one node serves all requests, and nothing is replicated yet.

upheld conform linearizable-store examples/suites/linearizable_store.py
"""

from __future__ import annotations

from upheld.conformance import MS, Delete, Get, Implementation, Put, Redirect, Result, StoreNotes
from upheld.impl.node import Context, Message, NodeId, Outbox


class Node:
    """A member of the cluster. A new instance is created at each start and restart."""

    def __init__(self, context: Context) -> None:
        self.context = context
        self.leader = context.peers[0]  # Fill in: choose the leader, if your algorithm has one.
        self.rows = dict(context.stored)  # the version and the value of each key

    def on_start(self, out: Outbox) -> None:
        """Start the timers."""
        out.set_timer("tick", self.context.settings["timeout_ns"])

    def on_timer(self, name: str, out: Outbox) -> None:
        """Fill in: heartbeats, elections and retransmissions."""

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        """Serve or redirect a request."""
        if not isinstance(message, Get | Put | Delete):
            return  # Fill in: the messages between nodes.
        version, value = self.rows.get(message.key, (0, None))
        if self.context.id != self.leader:
            out.send(sender, Redirect(message.msg_id, self.leader))
        elif isinstance(message, Get):
            out.send(sender, Result(message.msg_id, value))  # Fill in: confirm that the value is current.
        else:
            value = message.value if isinstance(message, Put) else None
            self.rows[message.key] = version + 1, value
            out.store(message.key, self.rows[message.key])
            out.sync()  # Fill in: replicate the write.
            StoreNotes(out).versioned(message.key, version + 1, value)  # optional: enables the white-box tier
            out.send(sender, Result(message.msg_id))


IMPLEMENTATION = Implementation(
    Node,
    settings={"timeout_ns": 300 * MS},  # List every timeout, under a name that ends in _ns.
    features=["delete"],  # Add "cas" and "majority-available" when the nodes support them.
)
