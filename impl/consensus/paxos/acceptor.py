"""The Paxos acceptor: its rules for promising and accepting, and its stable storage (§2.2, §2.5)."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final, Generic, TypeVar

from ...node import Context, Key, Outbox
from .messages import NO_BALLOT, Ballot, Vote

PROMISED: Final = "promised"
ACCEPTED: Final = "accepted"

V = TypeVar("V", bound=Vote)


class Acceptor(Generic[V]):
    """The acceptor role. A promise covers all slots, and an acceptance covers one.

    A crash may corrupt the key being written, so promises alternate between two keys, as do the acceptances of each
    slot. If both keys are intact, the one with the higher ballot is newer.

    Attributes:
        promised: The lowest ballot that may be promised or accepted. Accepting a ballot also promises it.
        accepted: The latest accepted proposal of each slot.
        highest: The highest ballot number that the node has seen.
    """

    def __init__(self, context: Context) -> None:
        self.id = context.id
        self.others = tuple(peer for peer in context.peers if peer != context.id)
        self.majority = len(context.peers) // 2 + 1
        self.rng = context.rng
        self.accepted: dict[int, V] = {}
        self.stale_keys: list[Key] = []
        self.last_copy: dict[Key, int] = {}  # which of its two keys each record was last written to
        self.promised = self.restore_promise(context.stored)
        self.restore_acceptances(context.stored)
        self.highest = self.promised[0]

    def on_start(self, out: Outbox) -> None:
        """Record the recovered state in the trace, and finish any erasures that a crash interrupted."""
        for key in self.stale_keys:
            out.erase(key)
        for slot in sorted(self.accepted):
            self.note_acceptance(self.accepted[slot], out)
        if self.promised > NO_BALLOT or self.accepted or self.snapshot_slot:
            number, node = self.promised
            last = max(self.accepted, default=self.snapshot_slot)
            out.note("restored", number, node or None, last, self.snapshot_slot)

    @property
    def snapshot_slot(self) -> int:
        """The last slot covered by a snapshot. Acceptances up to it have been discarded."""
        return 0

    # --- promises

    def may_promise(self, ballot: Ballot) -> bool:
        """Allow only a higher ballot, or the same one again if the reply was lost (P1a; §2.2, phase 1b)."""
        return ballot >= self.promised

    def promise(self, ballot: Ballot, out: Outbox) -> None:
        """Make a promise durable before it is sent (§2.5)."""
        if ballot == self.promised:
            return
        self.raise_promise(ballot, out)
        out.sync()
        out.note("promised", ballot)

    def raise_promise(self, ballot: Ballot, out: Outbox) -> None:
        """Reject lower ballots from now on (§2.2)."""
        self.promised = ballot
        self.observe_ballot(ballot)
        self.persist_promise(out)

    def persist_promise(self, out: Outbox) -> None:
        out.store((PROMISED, self.next_key(PROMISED)), self.promised)

    def observe_ballot(self, ballot: Ballot) -> None:
        """Track the highest ballot number seen (§2.4)."""
        self.highest = max(self.highest, ballot[0])

    def next_ballot(self) -> Ballot:
        """Return an unused ballot (B1; §2.2). The node's own durable promise prevents reuse after a crash."""
        return self.ballot(self.highest + 1)

    def ballot(self, number: int) -> Ballot:
        """Return this node's ballot for `number`. Proposers use disjoint sets of ballots (§2.5)."""
        return (number, self.id)

    # --- acceptances

    def may_accept(self, ballot: Ballot) -> bool:
        """Allow any ballot unless a higher one was promised (P1a; §2.2, phase 2b)."""
        return ballot >= self.promised

    def accept(self, votes: Iterable[V], out: Outbox) -> None:
        """Make acceptances durable before the reply (§2.5). Proposals that are already accepted are skipped."""
        new = [vote for vote in votes if self.is_new(vote)]
        if not new:
            return
        if new[0].ballot > self.promised:
            self.raise_promise(new[0].ballot, out)
        for vote in new:
            self.accepted[vote.slot] = vote
            self.persist_acceptance(vote, out)
        out.sync()
        for vote in new:
            self.note_acceptance(vote, out)

    def is_new(self, vote: V) -> bool:
        """Return whether the proposal is neither accepted already nor covered by a snapshot."""
        if vote.slot <= self.snapshot_slot:
            return False
        previous = self.accepted.get(vote.slot)
        return previous is None or previous.ballot != vote.ballot

    def persist_acceptance(self, vote: V, out: Outbox) -> None:
        out.store((ACCEPTED, 2 * vote.slot + self.next_key((ACCEPTED, vote.slot))), vote)

    def note_acceptance(self, vote: V, out: Outbox) -> None:
        out.note("accepted", vote.slot, vote.ballot, vote.note_value)

    def discard_acceptance(self, slot: int, out: Outbox) -> None:
        """Discard the acceptance of a slot that a snapshot now covers."""
        self.accepted.pop(slot, None)
        if self.last_copy.pop((ACCEPTED, slot), None) is not None:
            out.erase((ACCEPTED, 2 * slot))
            out.erase((ACCEPTED, 2 * slot + 1))

    # --- the disk

    def next_key(self, record: Key) -> int:
        """Return which of a record's two keys to write next, alternating between 0 and 1."""
        copy = 1 - self.last_copy.get(record, 1)
        self.last_copy[record] = copy
        return copy

    def restore_promise(self, stored: Mapping[Key, Any]) -> Ballot:
        """Recover the promise from stable storage (§2.5)."""
        copies = {copy: stored[PROMISED, copy] for copy in (0, 1) if (PROMISED, copy) in stored}
        if not copies:
            return NO_BALLOT
        self.last_copy[PROMISED] = max(copies, key=copies.__getitem__)
        number, node = copies[self.last_copy[PROMISED]]
        return (number, node)

    def restore_acceptances(self, stored: Mapping[Key, Any]) -> None:
        """Recover the acceptances from stable storage, keeping the higher ballot of each slot (§2.5)."""
        for key, vote in stored.items():
            if key[0] != ACCEPTED:
                continue
            if vote.slot <= self.snapshot_slot:
                self.stale_keys.append(key)
            elif self.is_higher(vote):
                self.accepted[vote.slot] = vote
                self.last_copy[ACCEPTED, vote.slot] = int(key[1]) % 2

    def is_higher(self, vote: V) -> bool:
        """Return whether the proposal has a higher ballot than the one accepted for its slot."""
        previous = self.accepted.get(vote.slot)
        return previous is None or vote.ballot > previous.ballot
