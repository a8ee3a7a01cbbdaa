"""A skeleton for the suite `primary-backup`.

As it is: a fixed primary that periodically sends all its data to the backups.

upheld conform primary-backup examples/suites/primary_backup.py
"""

from __future__ import annotations

from upheld.conformance import MS, Get, GetLocal, Implementation, PrimaryBackupNotes, Put, Redirect, Result
from upheld.impl.node import Context, Message, NodeId, Outbox, Value


class State(Message, frozen=True):
    """The data after the write with this sequence number."""

    sequence: int = 0
    data: tuple[tuple[str, Value], ...] = ()


class Node:
    """A member of the cluster. A new instance is created at each start and restart. The notes are optional."""

    def __init__(self, context: Context) -> None:
        self.context = context
        self.epoch, self.primary = 0, context.peers[0]  # Fill in: failover.
        self.state: State = context.stored.get("state", State())

    def on_start(self, out: Outbox) -> None:
        """Record the recovered state, and start replicating."""
        self.note_state(out)
        if self.context.id == self.primary:
            PrimaryBackupNotes(out).leads(self.epoch)
            out.set_timer("replicate", 0)

    def on_timer(self, name: str, out: Outbox) -> None:
        """Fill in: send only what each backup lacks."""
        for peer in self.context.peers:
            out.send(peer, self.state)
        out.set_timer(name, self.context.settings["replicate_ns"])

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        """Serve or redirect a request, or take over a newer state."""
        data = dict(self.state.data)
        match message:
            case Get() | Put() if self.context.id != self.primary:
                out.send(sender, Redirect(message.msg_id, self.primary))
            case Get() | GetLocal():
                out.send(sender, Result(message.msg_id, data.get(message.key)))
            case Put():
                self.save(State(self.state.sequence + 1, tuple((data | {message.key: message.value}).items())), out)
                PrimaryBackupNotes(out).confirmed(self.state.sequence)  # Fill in: first wait for the backups.
                out.send(sender, Result(message.msg_id))
            case State() if message.sequence > self.state.sequence:
                self.save(message, out)

    def save(self, state: State, out: Outbox) -> None:
        """Make a new state durable."""
        self.state = state
        out.store("state", state)
        out.sync()
        self.note_state(out)

    def note_state(self, out: Outbox) -> None:
        """Record what is on the disk, and what reads see."""
        PrimaryBackupNotes(out).persisted(self.state.sequence)
        PrimaryBackupNotes(out).holds(self.state.sequence, dict(self.state.data), epoch=self.epoch)


IMPLEMENTATION = Implementation(
    Node,
    settings={"replicate_ns": 200 * MS},  # List every timeout, under a name that ends in _ns.
    features=["backup-reads"],  # Add "synchronous", "failover", "delete" and "cas" when the nodes support them.
)
