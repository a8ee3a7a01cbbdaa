"""A skeleton for the suite `transactions`.

As it is: the first node stores all keys, so there is no commit protocol yet.

upheld conform transactions examples/suites/transactions.py
"""

from __future__ import annotations

from upheld.conformance import MS, Implementation, Redirect, Result, Transact
from upheld.impl.node import Context, Message, NodeId, Outbox


class Node:
    """A shard, which also coordinates transactions. A new instance is created at each start and restart."""

    def __init__(self, context: Context) -> None:
        self.context = context
        self.rows = dict(context.stored.get("rows", ()))  # Fill in: recover the prepared transactions.

    def on_start(self, out: Outbox) -> None:
        """Start the timers."""
        out.set_timer("tick", self.context.settings["vote_ns"])

    def on_timer(self, name: str, out: Outbox) -> None:
        """Fill in: abort transactions whose votes are late, and ask for missing decisions."""

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        """Execute or redirect a transaction."""
        if not isinstance(message, Transact):
            return  # Fill in: vote requests, votes and decisions. `CommitNotes` enables the white-box tier.
        if self.context.id != self.context.peers[0]:  # Fill in: ask the shard of each key for its vote instead.
            out.send(sender, Redirect(message.msg_id, self.context.peers[0]))
            return
        results = []
        for action, key, value in message.steps:
            if action == "w":
                self.rows[key] = value
            elif action == "append":
                self.rows[key] = (*self.rows.get(key, ()), value)
            results.append((action, key, self.rows.get(key) if action == "r" else value))
        out.store("rows", tuple(self.rows.items()))
        out.sync()
        out.send(sender, Result(message.msg_id, tuple(results)))


IMPLEMENTATION = Implementation(
    Node,
    settings={
        "isolation": "strict-serializable",
        "vote_ns": 300 * MS,
    },  # List every timeout, as a name that ends in _ns.
)
