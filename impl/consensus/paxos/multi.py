"""The reference key-value store on Multi-Paxos. Phase 1 is in `leadership`, and phase 2 is in `decisions`."""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from typing import Any, ClassVar, Final, NamedTuple

from ...node import Context, Key, NodeId, Outbox, Value
from ..messages import Answer, Command, Open, Opened, Read, Write
from ..service import Service, as_command
from .decisions import Decider
from .leadership import LEADER
from .multi_messages import AcceptedAll, Entry, Snapshot

SNAPSHOT: Final = "snapshot"

NO_TERM: Final = 0
"""The term in trace notes. Slots have no terms, because nodes may learn one decision at different ballots."""


class ReadAtSlot(NamedTuple):
    """A read that waits until round `round` has confirmed the leader, and slot `slot` has been applied."""

    round: int
    slot: int
    client: NodeId
    msg_id: int
    key: Value


class MultiPaxos(Service, Decider):
    """A node of the replicated store. Only the leader serves clients; the others redirect them.

    Settings: `sessions_max` (the number of client sessions) and `snapshot_every` (the number of slots between
    snapshots).
    """

    waiting_max: ClassVar[int] = 256
    """The maximum number of queued commands, and of queued reads. A leader rejects more, as it may be partitioned."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.snapshot_every: int = context.settings["snapshot_every"]
        self.store = self.machine(context.settings["sessions_max"])
        if self.snapshot is not None:
            self.store.load(self.snapshot.image)
        self.reads: deque[ReadAtSlot] = deque()
        self.handlers |= {Open: self.on_open, Read: self.on_read, Write: self.on_write}

    def step_down(self, out: Outbox) -> None:
        """Drop the pending reads. Their clients retry at other nodes."""
        self.reads.clear()
        super().step_down(out)

    # --- writes

    def on_open(self, sender: NodeId, message: Open, out: Outbox) -> None:
        out.send(sender, Opened(message.msg_id, self.applied))

    def on_write(self, sender: NodeId, message: Write, out: Outbox) -> None:
        """Propose a command if this node is the leader. The reply is sent once it is applied (§3)."""
        if not self.validate(sender, message, out):
            return
        if self.role != LEADER or len(self.commands) >= self.waiting_max:
            self.refuse(sender, message.msg_id, out)
            return
        command = as_command(sender, message)
        if not self.is_queued(command):
            self.enqueue(command, out)

    def is_queued(self, command: Command) -> bool:
        """Return whether a retry is already waiting. Its copies could fill the queue faster than slots are decided."""
        return command in self.commands

    def apply(self, entry: Entry, out: Outbox) -> None:
        """Execute a decided command. The leader that proposed it replies to the client (§3)."""
        should_reply = self.role == LEADER and entry.ballot == self.current_ballot
        self.execute(entry.slot, NO_TERM, entry.command, out, should_reply=should_reply)
        if self.applied - self.snapshot_slot >= self.snapshot_every:
            self.compact(Snapshot(self.applied, self.store.image()), "compacted", out)
        if self.reads:
            self.serve_reads(out)

    # --- reads

    def on_read(self, sender: NodeId, message: Read, out: Outbox) -> None:
        """Queue a read until a later round confirms leadership and the writes of earlier leaders are applied.

        There are no leases. One round confirms leadership with a majority for all waiting reads.
        """
        if self.role != LEADER or len(self.reads) >= self.waiting_max:
            self.refuse(sender, message.msg_id, out)
            return
        slot = max(self.applied, self.barrier)
        self.reads.append(ReadAtSlot(self.round + 1, slot, sender, message.msg_id, message.key))
        if self.confirmed_round() >= self.round:
            self.begin_round(out)
        self.serve_reads(out)

    def begin_round(self, out: Outbox) -> None:
        """Start a heartbeat round that confirms leadership."""
        self.round += 1
        self.assert_leadership(out)

    def on_accepted(self, sender: NodeId, message: AcceptedAll, out: Outbox) -> None:
        """Count the acceptances, then serve the reads that this reply confirms."""
        super().on_accepted(sender, message, out)
        if self.reads and self.role == LEADER:
            self.serve_reads(out)
            if self.reads and self.reads[-1].round > self.round and self.confirmed_round() >= self.round:
                self.begin_round(out)

    def confirmed_round(self) -> int:
        """Return the last round that a majority has acknowledged."""
        return sorted([self.round, *self.rounds.values()], reverse=True)[self.majority - 1]

    def serve_reads(self, out: Outbox) -> None:
        """Reply to the reads whose round is confirmed and whose slot is applied."""
        confirmed = self.confirmed_round()
        while self.reads and self.reads[0].round <= confirmed and self.reads[0].slot <= self.applied:
            read = self.reads.popleft()
            out.send(read.client, Answer(read.msg_id, self.store.get(read.key)))

    # --- snapshots

    @property
    def snapshot_slot(self) -> int:
        return 0 if self.snapshot is None else self.snapshot.slot

    def restore_acceptances(self, stored: Mapping[Key, Any]) -> None:
        """Recover the newer of the two snapshots, then the acceptances above it."""
        copies = {copy: stored[SNAPSHOT, copy] for copy in (0, 1) if (SNAPSHOT, copy) in stored}
        if copies:
            self.last_copy[SNAPSHOT] = max(copies, key=lambda copy: copies[copy].slot)
            self.snapshot = copies[self.last_copy[SNAPSHOT]]
        super().restore_acceptances(stored)

    def compact(self, snapshot: Snapshot, note: str, out: Outbox) -> None:
        """Write a snapshot, then erase the slots it covers. In this order one sync suffices (Paxos Made Live, §5.5)."""
        out.store((SNAPSHOT, self.next_key(SNAPSHOT)), snapshot)
        self.snapshot = snapshot
        for slot in [slot for slot in sorted(self.accepted) if slot <= snapshot.slot]:
            self.discard_acceptance(slot, out)
            self.open_slots.pop(slot, None)  # A new leader also proposes slots that it already knows to be decided.
        out.sync()
        for slot in [slot for slot in self.log if slot <= snapshot.slot]:
            del self.log[slot]
        out.note(note, snapshot.slot, NO_TERM)

    def install(self, snapshot: Snapshot, out: Outbox) -> None:
        """Catch up from a node whose log starts after this node's log ends (Paxos Made Live, §5.5)."""
        if snapshot.slot <= self.applied:
            return
        self.store.load(snapshot.image)
        self.jump_to(snapshot)
        self.compact(snapshot, "installed", out)
        self.apply_ready(out)
