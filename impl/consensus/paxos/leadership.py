"""Leader election in Multi-Paxos: phase 1 runs once for all slots (Paxos Made Simple, §3)."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any, Final

from ...node import Context, Message, NodeId, Outbox
from .acceptor import Acceptor
from .messages import NO_BALLOT, Ballot, Refused
from .multi_messages import Entry, PrepareAll, PromiseAll, Snapshot

FOLLOWER: Final = "follower"
CANDIDATE: Final = "candidate"
LEADER: Final = "leader"


class Candidate(Acceptor[Entry], ABC):
    """The election role. A leader is a proposer whose ballot a majority has promised for all slots.

    Settings: `election_min_ns` and `election_max_ns` (the range of election timeouts) and `heartbeat_ns` (the
    retransmission interval).
    """

    def __init__(self, context: Context) -> None:
        self.snapshot: Snapshot | None = None
        super().__init__(context)
        settings = context.settings
        self.timeout_ns: int = settings["election_min_ns"]
        self.timeout_spread: int = settings["election_max_ns"] - self.timeout_ns + 1
        self.heartbeat_ns: int = settings["heartbeat_ns"]
        self.backoff_ns = self.timeout_ns
        self.role = FOLLOWER
        self.leader: NodeId | None = None
        self.current_ballot: Ballot = NO_BALLOT
        self.promises: dict[NodeId, tuple[Entry, ...]] = {}
        self.handlers: dict[type[Message], Callable[[NodeId, Any, Outbox], None]] = {
            PrepareAll: self.on_prepare,
            PromiseAll: self.on_promise,
            Refused: self.on_refused,
        }
        self.timers: dict[str, Callable[[Outbox], None]] = {
            "election": self.begin_ballot,
            "prepare": self.ask_for_promises,
        }

    @property
    @abstractmethod
    def next_slot_to_learn(self) -> int:
        """The first slot that the node has not yet learned and applied."""

    @abstractmethod
    def install(self, snapshot: Snapshot, out: Outbox) -> None:
        """Install a snapshot from another node."""

    @abstractmethod
    def take_over(self, out: Outbox) -> None:
        """Begin phase 2."""

    # --- the Node interface

    def on_start(self, out: Outbox) -> None:
        """Start as a follower."""
        super().on_start(out)
        self.reset_election_timer(out)

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        self.handlers[type(message)](sender, message, out)

    def on_timer(self, name: str, out: Outbox) -> None:
        self.timers[name](out)

    # --- candidates

    def reset_election_timer(self, out: Outbox) -> None:
        """Restart the randomized election timer (§2.4)."""
        out.set_timer("election", self.backoff_ns + self.rng.below(self.timeout_spread))

    def increase_backoff(self) -> None:
        """Double the election timeout, up to eight times its minimum (Paxos Made Moderately Complex, §3)."""
        self.backoff_ns = min(2 * self.backoff_ns, 8 * self.timeout_ns)

    def decrease_backoff(self) -> None:
        """Shorten the election timeout slightly after a decision (Paxos Made Moderately Complex, §3)."""
        self.backoff_ns = max(self.timeout_ns, self.backoff_ns - self.timeout_ns // 16)

    def begin_ballot(self, out: Outbox) -> None:
        """Run phase 1a with a new ballot, promising it locally first (§3)."""
        self.current_ballot = self.next_ballot()
        self.promise(self.current_ballot, out)
        self.role, self.leader = CANDIDATE, None
        self.promises = {self.id: self.accepted_from(self.next_slot_to_learn)}
        self.increase_backoff()
        self.reset_election_timer(out)
        self.ask_for_promises(out)
        self.count_promises(out)

    def ask_for_promises(self, out: Outbox) -> None:
        """Send `PrepareAll` to the acceptors that have not promised, until the ballot ends (§2.1)."""
        if self.role != CANDIDATE:
            return
        request = PrepareAll(self.current_ballot, self.next_slot_to_learn)
        for peer in self.others:
            if peer not in self.promises:
                out.send(peer, request)
        out.set_timer("prepare", self.heartbeat_ns)

    def on_prepare(self, sender: NodeId, message: PrepareAll, out: Outbox) -> None:
        """Promise for all slots, and report the acceptances in slots that the candidate has not learned (phase 1b)."""
        if not self.may_promise(message.ballot):
            out.send(sender, Refused(message.ballot, self.promised))
            return
        self.yield_to(message.ballot, out)
        self.promise(message.ballot, out)
        self.leader = None
        self.reset_election_timer(out)
        snapshot = self.snapshot if message.first <= self.snapshot_slot else None
        out.send(sender, PromiseAll(message.ballot, self.accepted_from(message.first), snapshot))

    def accepted_from(self, first: int) -> tuple[Entry, ...]:
        """Return the accepted entries from slot `first` on, in order."""
        return tuple(self.accepted[slot] for slot in sorted(self.accepted) if slot >= first)

    def on_promise(self, sender: NodeId, message: PromiseAll, out: Outbox) -> None:
        """Collect the promises of the current ballot (§3). Slots in an acceptor's snapshot are decided."""
        if self.role == CANDIDATE and self.is_current(message.ballot):
            if message.snapshot is not None:
                self.install(message.snapshot, out)
            self.promises[sender] = message.accepted
            self.count_promises(out)

    def is_current(self, ballot: Ballot) -> bool:
        return ballot == self.current_ballot

    def count_promises(self, out: Outbox) -> None:
        """Become the leader if a majority has promised (§3)."""
        if len(self.promises) >= self.majority:
            self.role, self.leader = LEADER, self.id
            out.cancel_timer("election")
            out.note("leads", self.current_ballot[0])
            self.take_over(out)

    def highest_accepted(self) -> dict[int, Entry]:
        """Return the highest-ballot entry that the promises report for each slot (P2c, B3)."""
        highest: dict[int, Entry] = {}
        for entries in self.promises.values():
            for entry in entries:
                previous = highest.get(entry.slot)
                if previous is None or self.has_higher_ballot(entry, previous):
                    highest[entry.slot] = entry
        return highest

    def has_higher_ballot(self, entry: Entry, other: Entry) -> bool:
        return entry.ballot > other.ballot

    # --- preempted ballots

    def on_refused(self, sender: NodeId, message: Refused, out: Outbox) -> None:  # noqa: ARG002  # the signature of all handlers
        """Abandon the ballot if an acceptor has promised a higher one (§2.2)."""
        self.observe_ballot(message.promised)
        if self.role != FOLLOWER and message.ballot == self.current_ballot:
            self.step_down(out)

    def yield_to(self, ballot: Ballot, out: Outbox) -> None:
        """Step down if `ballot` is higher than this node's (§2.2)."""
        if self.role != FOLLOWER and ballot > self.current_ballot:
            self.step_down(out)

    def step_down(self, out: Outbox) -> None:
        """Become a follower, and restart the election timer (§2.4)."""
        self.role, self.leader = FOLLOWER, None
        self.reset_election_timer(out)
