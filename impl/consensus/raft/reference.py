"""The reference key-value store on Raft (Raft paper, §8; Ongaro's thesis, chapter 6).

The node is built from a chain of subclasses, one per module: durable state (`stable`), leader election (`election`),
log replication (`replication`), log compaction (`snapshots`), membership changes (`membership`) and leadership transfer (`transfer`).
"""

from __future__ import annotations

from ...node import Context, NodeId, Outbox, Value
from ..messages import Answer, Open, Opened, Read, StoreImage, Write
from ..service import Service, as_command
from .election import LEADER
from .messages import Entry
from .progress import PendingRead
from .transfer import Transferrer


class Raft(Service, Transferrer):
    """A node of the replicated store. Only the leader serves clients; the others redirect them.

    Settings: `sessions_max` (the number of client sessions).
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.store = self.machine(context.settings["sessions_max"])
        self.load(self.snapshot.image)
        self.handlers |= {Open: self.on_open, Read: self.on_read, Write: self.on_write}

    def image(self) -> StoreImage:
        return self.store.image()

    def load(self, image: StoreImage) -> None:
        self.store.load(image)

    def step_down(self, out: Outbox) -> None:
        """Drop the pending reads. Their clients retry at other nodes (thesis, 6.4)."""
        self.reads.clear()
        super().step_down(out)

    # --- writes

    def on_open(self, sender: NodeId, message: Open, out: Outbox) -> None:
        """Send the commit index that a client needs before its first command (thesis, 6.3)."""
        out.send(sender, Opened(message.msg_id, self.commit_index))

    def on_write(self, sender: NodeId, message: Write, out: Outbox) -> None:
        """Append a command if this node is the leader. The reply is sent once it is applied (§5.3)."""
        if not self.validate(sender, message, out):
            return
        if self.role != LEADER or self.successor is not None:  # a successor must be able to catch up (thesis, 3.10)
            self.refuse(sender, message.msg_id, out)
            return
        entry = Entry(self.term, as_command(sender, message))
        if not self.is_queued(entry):
            self.propose(entry, out)

    def is_queued(self, entry: Entry) -> bool:
        """Return whether a retry already waits behind a full window. Its copies could outpace the replication."""
        last_in_window = self.commit_index + self.window * self.batch_max
        return entry in self.log.entries[last_in_window + 1 - self.log.base :]

    def apply(self, index: int, entry: Entry, out: Outbox) -> None:
        """Execute a committed command. The leader that appended it replies to the client (§5.3)."""
        should_reply = self.role == LEADER and entry.term == self.term
        self.execute(index, entry.term, entry.command, out, should_reply=should_reply)

    # --- reads

    def on_read(self, sender: NodeId, message: Read, out: Outbox) -> None:
        """Record the read index, which is at least that of the leader's no-op, and confirm leadership (thesis, 6.4)."""
        if self.role != LEADER:
            self.refuse(sender, message.msg_id, out)
            return
        self.round += 1
        index = max(self.commit_index, self.no_op_index)
        self.reads.append(PendingRead(self.round, index, sender, message.msg_id, message.key))
        self.replicate(out)
        self.serve_reads(out)

    def serve_reads(self, out: Outbox) -> None:
        """Reply to the reads whose round is confirmed and whose read index is applied (thesis, 6.4)."""
        confirmed = self.confirmed_round()
        while self.reads and self.reads[0].round <= confirmed and self.reads[0].log_index <= self.last_applied:
            read = self.reads.popleft()
            out.send(read.client, Answer(read.msg_id, self.look_up(read)))

    def look_up(self, read: PendingRead) -> Value:
        """Return the result of a read."""
        return self.store.get(read.key)

    def confirmed_round(self) -> int:
        """Return the last round acknowledged by a majority. No newer leader existed when it began (thesis, 6.4)."""
        return self.reached_by_majority(self.round, [each.round for each in self.voters])
