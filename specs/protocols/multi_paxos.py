"""Paxos for a sequence of commands (Lamport, Paxos Made Simple, 2001, section 3).

A promise holds for all slots. It need not tell how the acceptor has voted, since its votes in lower ballots stay as they are from then on.
Promises and votes are on disk, and messages are never taken off the network.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, Final, TypeAlias

from .protocol import Immutable, action, invariant, put, replace
from .specification import Specification

Ballot: TypeAlias = tuple[Any, ...]
"""A number, and whatever else makes it one proposer's own; `()` is below all."""


class Slot(Immutable):
    """The command that was proposed in each ballot, and who has voted in which."""

    proposals: frozenset[tuple[Ballot, Hashable]] = frozenset()
    votes: frozenset[tuple[int, Ballot]] = frozenset()

    def last_vote(self, node: int, below: Ballot | None = None) -> Ballot:
        """The highest ballot in which a node has voted."""
        ballots = [ballot for voter, ballot in self.votes if voter == node and (below is None or ballot < below)]
        return max(ballots, default=())


class State(Immutable):
    """For each node its highest ballot and how many slots it has applied; slots from 1 on; what was decided, and promised."""

    promised: tuple[Ballot, ...]
    applied: tuple[int, ...]
    slots: tuple[Slot, ...]
    decided: frozenset[tuple[int, Hashable]] = frozenset()
    promises: frozenset[tuple[int, Ballot]] = frozenset()


class PaxosLog:
    """Each ballot has a proposer of its own, who may propose one command for each slot."""

    def __init__(self, nodes: int = 2, commands: int = 2, ballots: int = 2, slots: int = 1) -> None:
        self.nodes, self.slots, self.quorum = range(nodes), range(1, slots + 1), nodes // 2 + 1
        self.ballots = [(number,) for number in range(1, ballots + 1)]
        self.commands = [f"c{number}" for number in range(1, commands + 1)]
        self.snapshots = range(slots + 1)

    def initial(self) -> State:
        """Nobody has promised anything."""
        return State(((),) * len(self.nodes), (0,) * len(self.nodes), (Slot(),) * len(self.slots))

    def outline(self, state: State) -> Hashable:
        """Which kinds of node there are, by the age of their promise and of their vote in the first open slot; and its rivals."""
        decided = dict(state.decided)
        slot = next((each for number, each in enumerate(state.slots, 1) if number not in decided), Slot())
        pairs = [(state.promised[node], slot.last_vote(node)) for node in self.nodes]
        ballots = sorted({ballot for pair in pairs for ballot in pair}, reverse=True)
        kinds = frozenset(tuple(min(ballots.index(each), 2) if each else None for each in pair) for pair in pairs)
        return kinds, min(len({command for _, command in slot.proposals}), 2)

    @action("nodes", "ballots")
    def promise(self, state: State, node: int, ballot: Ballot) -> State | None:
        """Phase 1: a node will take part in no lower ballot."""
        if ballot <= state.promised[node]:
            return None
        return replace(state, promised=put(state.promised, node, ballot), promises=state.promises | {(node, ballot)})

    @action("slots", "ballots", "commands")
    def propose(self, state: State, number: int, ballot: Ballot, command: Hashable) -> State | None:
        """Phase 2a: once for a slot and a ballot."""
        slot = state.slots[number - 1]
        votes = [slot.last_vote(node, ballot) for node in self.nodes if (node, ballot) in state.promises]
        if ballot in dict(slot.proposals):
            return None
        if not any(self.is_safe(slot, latest, command) for latest in sorted(votes)[self.quorum - 1 :]):
            return None
        slot = Slot(slot.proposals | {(ballot, command)}, slot.votes)
        return replace(state, slots=put(state.slots, number - 1, slot))

    def is_safe(self, slot: Slot, latest: Ballot, command: Hashable) -> bool:
        """Whether the latest vote of a quorum that has promised was for this command, if there was any."""
        return not latest or (latest, command) in slot.proposals

    @action("nodes", "slots", "ballots")
    def accept(self, state: State, node: int, number: int, ballot: Ballot) -> State | None:
        """Phase 2b: a node votes for what was proposed, unless it has promised not to."""
        slot = state.slots[number - 1]
        if ballot < state.promised[node] or ballot not in dict(slot.proposals):
            return None
        slot = Slot(slot.proposals, slot.votes | {(node, ballot)})
        return replace(state, promised=put(state.promised, node, ballot), slots=put(state.slots, number - 1, slot))

    @action("slots", "commands")
    def decide(self, state: State, number: int, command: Hashable) -> State | None:
        """Somebody learns that a command is chosen."""
        if (number, command) in state.decided:
            return state
        if not self.is_chosen(state.slots[number - 1], command):
            return None
        return replace(state, decided=state.decided | {(number, command)})

    def is_chosen(self, slot: Slot, command: Hashable) -> bool:
        """Whether a quorum has voted for it in one ballot."""
        ballots = [ballot for _, ballot in slot.votes if (ballot, command) in slot.proposals]
        return any(ballots.count(ballot) >= self.quorum for ballot in ballots)

    @action("nodes", "commands")
    def apply(self, state: State, node: int, command: Hashable) -> State | None:
        """A node hands what is decided for the next slot to its state machine."""
        if (state.applied[node] + 1, command) not in state.decided:
            return None
        return replace(state, applied=put(state.applied, node, state.applied[node] + 1))

    @action("nodes", "snapshots")
    def load(self, state: State, node: int, snapshot: int) -> State | None:
        """A node goes on from a snapshot of slots that are decided: its own after a restart, or another one's."""
        if sum(number <= snapshot for number in dict(state.decided)) < snapshot:
            return None
        return replace(state, applied=put(state.applied, node, snapshot))

    @invariant
    def one_command_in_a_slot(self, state: State) -> bool:
        """No slot is decided for two commands."""
        return len(dict(state.decided)) == len(state.decided)


class ProposesAnything(PaxosLog):
    """A proposer proposes what it likes, whatever nodes have voted for."""

    def is_safe(self, slot: Slot, latest: Ballot, command: Hashable) -> bool:  # noqa: ARG002
        """Always."""
        return True


class DecidesUnasked(PaxosLog):
    """A proposer takes its command for chosen before anybody has voted."""

    def is_chosen(self, slot: Slot, command: Hashable) -> bool:
        """Whether it was proposed."""
        return command in dict(slot.proposals).values()


SPEC: Final = Specification(
    name="multi-paxos",
    protocol=PaxosLog,
    broken={"proposes-anything": ProposesAnything, "decides-unasked": DecidesUnasked},
)
