"""Phase 2 of Multi-Paxos: choosing and learning a command for each slot (Paxos Made Simple, §2.3 and §3)."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Sequence

from ...node import Context, NodeId, Outbox
from ..messages import Command
from .leadership import FOLLOWER, LEADER, Candidate
from .messages import Refused
from .multi_messages import AcceptAll, AcceptedAll, Chosen, Entry, Fetch, Snapshot


class Decider(Candidate, ABC):
    """A node that helps to decide a sequence of slots, numbered from 1, and applies them in order.

    Settings: `window` (default 16: the maximum number of open slots, alpha in §3; further commands wait and are then
    proposed as a batch) and `batch_max` (default 64: the maximum number of entries per message).

    Attributes:
        applied: The last slot applied. All slots up to it are decided.
        chosen: Decided slots above `applied`, which wait for earlier gaps to be filled.
        log: Applied slots that no snapshot covers, for learners that missed them.
        open_slots: For each slot that the leader has proposed, the acceptors that have accepted it.
        commands: Commands that wait for space in the window.
        barrier: The last slot that an earlier leader may have used. Reads wait until it is applied.
        round: The number of the latest heartbeat round that confirms leadership for reads.
        rounds: The latest such round that each acceptor has acknowledged.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.window: int = context.settings.get("window", 16)
        self.batch_max: int = context.settings.get("batch_max", 64)
        self.applied = self.snapshot_slot
        self.chosen: dict[int, Entry] = {}
        self.log: dict[int, Entry] = {}
        self.open_slots: dict[int, dict[NodeId, None]] = {}
        self.commands: deque[Command] = deque()
        self.next_slot = 1
        self.barrier = 0
        self.round = 0
        self.rounds: dict[NodeId, int] = {}
        self.is_fetching = False
        self.handlers |= {
            AcceptAll: self.on_accept,
            AcceptedAll: self.on_accepted,
            Fetch: self.on_fetch,
            Chosen: self.on_chosen,
        }
        self.timers |= {"heartbeat": self.on_heartbeat, "fetch": self.on_fetch_timeout}

    @property
    def next_slot_to_learn(self) -> int:
        """The first slot that is not applied."""
        return self.applied + 1

    @abstractmethod
    def apply(self, entry: Entry, out: Outbox) -> None:
        """Apply a decided entry to the state machine. Entries arrive in slot order."""

    # --- the leader proposes

    def take_over(self, out: Outbox) -> None:
        """Re-propose every command that may have been chosen, and fill the gaps with no-ops (§3)."""
        accepted = self.highest_accepted()
        self.barrier = max([self.applied, *accepted])
        self.next_slot = self.barrier + 1
        self.round, self.rounds = 0, dict.fromkeys(self.others, 0)
        slots = range(self.applied + 1, self.next_slot)
        self.propose([self.command_for(slot, accepted) for slot in slots], self.applied + 1, out)
        if not slots:
            self.assert_leadership(out)
        out.set_timer("heartbeat", self.heartbeat_ns)

    def command_for(self, slot: int, accepted: dict[int, Entry]) -> Command | None:
        """Return the command that may have been chosen for the slot, or a no-op if none can have been (P2c, B3)."""
        return accepted[slot].command if slot in accepted else None

    def step_down(self, out: Outbox) -> None:
        self.open_slots.clear()
        self.commands.clear()
        out.cancel_timer("heartbeat")
        super().step_down(out)

    def enqueue(self, command: Command, out: Outbox) -> None:
        """Queue a command for the next free slot (§3)."""
        self.commands.append(command)
        self.fill_window(out)

    def fill_window(self, out: Outbox) -> None:
        """Propose as many queued commands as the window allows (§3)."""
        count = min(self.window - len(self.open_slots), len(self.commands))
        if count > 0:
            first, self.next_slot = self.next_slot, self.next_slot + count
            self.propose([self.commands.popleft() for _ in range(count)], first, out)

    def propose(self, commands: Sequence[Command | None], first: int, out: Outbox) -> None:
        """Run phase 2a for consecutive slots from `first`, accepting them locally first (§3)."""
        entries = tuple(Entry(slot, self.current_ballot, command) for slot, command in enumerate(commands, first))
        for entry in entries:
            out.note("proposed", entry.note_value)
        self.accept(entries, out)
        for entry in entries:
            self.open_slots[entry.slot] = {self.id: None}
        for offset in range(0, len(entries), self.batch_max):
            self.send_all(entries[offset : offset + self.batch_max], out)
        self.count_acceptances([entry.slot for entry in entries], out)

    def send_all(self, entries: tuple[Entry, ...], out: Outbox) -> None:
        request = AcceptAll(self.current_ballot, entries, self.applied, self.round)
        for peer in self.others:
            out.send(peer, request)

    def assert_leadership(self, out: Outbox) -> None:
        """Send a heartbeat. The replies show whether an acceptor has promised a higher ballot (§2.4)."""
        self.send_all((), out)

    def on_heartbeat(self, out: Outbox) -> None:
        """Send heartbeats, and retransmit open slots to the acceptors that have not accepted them (§2.1, §2.4)."""
        for peer in self.others:
            missing = [self.accepted[slot] for slot, voters in self.open_slots.items() if peer not in voters]
            out.send(peer, AcceptAll(self.current_ballot, tuple(missing[: self.batch_max]), self.applied, self.round))
        out.set_timer("heartbeat", self.heartbeat_ns)

    # --- an acceptor replies

    def on_accept(self, sender: NodeId, message: AcceptAll, out: Outbox) -> None:
        """Accept or reject the proposals (§2.2, phase 2b)."""
        if not self.may_accept(message.ballot):
            out.send(sender, Refused(message.ballot, self.promised))
            return
        self.yield_to(message.ballot, out)
        self.leader = sender
        self.reset_election_timer(out)
        self.accept(message.entries, out)
        slots = tuple(entry.slot for entry in message.entries if entry.slot > self.snapshot_slot)
        out.send(sender, AcceptedAll(message.ballot, slots, message.round))
        if len(slots) < len(message.entries):
            self.on_fetch(sender, Fetch(message.entries[0].slot), out)
        self.learn_up_to(message, out)
        if self.applied < message.decided:
            self.fetch(sender, out)

    # --- the leader counts acceptances

    def on_accepted(self, sender: NodeId, message: AcceptedAll, out: Outbox) -> None:
        """Collect the acceptances of the current ballot (§2.3)."""
        if self.role != LEADER or not self.is_current(message.ballot):
            return
        self.rounds[sender] = max(self.rounds[sender], message.round)
        for slot in message.slots:
            if slot in self.open_slots:
                self.open_slots[slot][sender] = None
        self.count_acceptances(message.slots, out)

    def count_acceptances(self, slots: Sequence[int], out: Outbox) -> None:
        """Decide each slot that a majority has accepted at this ballot, independently of earlier slots (§2.2)."""
        for slot in slots:
            if slot in self.open_slots and self.is_chosen(self.open_slots[slot]):
                del self.open_slots[slot]
                self.decide(self.accepted[slot], out)
        self.apply_ready(out)
        if self.commands:
            self.fill_window(out)

    def is_chosen(self, voters: dict[NodeId, None]) -> bool:
        """Return whether the acceptors of one ballot form a majority (§2.2)."""
        return len(voters) >= self.majority

    # --- learners

    def decide(self, entry: Entry, out: Outbox) -> None:
        self.chosen[entry.slot] = entry
        out.note("decided", entry.slot, entry.note_value)

    def apply_ready(self, out: Outbox) -> None:
        """Apply decided slots up to the first gap (§3)."""
        while (entry := self.next_ready()) is not None:
            self.applied = entry.slot
            self.log[entry.slot] = self.chosen.pop(entry.slot)
            self.decrease_backoff()
            self.apply(entry, out)

    def next_ready(self) -> Entry | None:
        """Return the entry of the slot after the last applied one, if it is decided (§3)."""
        return self.chosen.get(self.applied + 1)

    def learn_up_to(self, message: AcceptAll, out: Outbox) -> None:
        """Learn the slots that the leader reports as decided, if they were accepted at its ballot (§2.3).

        This is safe because a ballot proposes only one value per slot.
        """
        for slot in range(self.applied + 1, message.decided + 1):
            entry = self.accepted.get(slot)
            if slot in self.chosen:
                continue
            if entry is None or entry.ballot != message.ballot:
                break
            self.decide(entry, out)
        self.apply_ready(out)

    def fetch(self, node: NodeId, out: Outbox) -> None:
        """Request missed decisions, with at most one request outstanding until it times out (§2.3)."""
        if not self.is_fetching:
            self.is_fetching = True
            out.send(node, Fetch(self.applied + 1))
            out.set_timer("fetch", self.heartbeat_ns)

    def on_fetch_timeout(self, out: Outbox) -> None:  # noqa: ARG002  # the signature of all handlers
        """Allow another fetch, because the request or its reply may have been lost (§2.1)."""
        self.is_fetching = False

    def on_fetch(self, sender: NodeId, message: Fetch, out: Outbox) -> None:
        """Send decided entries to a learner (§2.3)."""
        snapshot = self.snapshot if message.first <= self.snapshot_slot else None
        first = max(message.first, self.snapshot_slot + 1)
        last = min(self.applied, first + self.batch_max - 1)
        entries = tuple(entry for slot, entry in self.log.items() if first <= slot <= last)
        out.send(sender, Chosen(entries, snapshot, self.applied))

    def on_chosen(self, sender: NodeId, message: Chosen, out: Outbox) -> None:
        """Learn the fetched decisions, and fetch again if there are more (§2.3)."""
        self.is_fetching = False
        if message.snapshot is not None:
            self.install(message.snapshot, out)
        for entry in message.entries:
            if entry.slot > self.applied and entry.slot not in self.chosen:
                self.open_slots.pop(entry.slot, None)
                self.decide(entry, out)
        self.apply_ready(out)
        if self.applied < message.decided and self.role == FOLLOWER:
            self.fetch(sender, out)

    def jump_to(self, snapshot: Snapshot) -> None:
        """Mark all slots covered by the snapshot as decided and applied."""
        self.applied = snapshot.slot
        self.next_slot = max(self.next_slot, snapshot.slot + 1)
        self.log.clear()
        self.chosen = {slot: entry for slot, entry in self.chosen.items() if slot > snapshot.slot}
