"""Paxos for a sequence of commands (Lamport, Paxos Made Simple, 2001, section 3).

A promise covers all slots. It need not report the acceptor's votes, because its votes in lower ballots cannot change after it.
Promises and votes are durable, and messages stay in the network forever.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, Final, TypeAlias

from .mutations import without
from .protocol import Immutable, action, invariant, put, replace
from .specification import Specification
from .steps import SpecStep, step

Ballot: TypeAlias = tuple[Any, ...]
"""A ballot number, optionally with a proposer's ID. `()` is lower than every ballot."""


class Slot(Immutable):
    """The proposals and votes of one slot, by ballot."""

    proposals: frozenset[tuple[Ballot, Hashable]] = frozenset()
    votes: frozenset[tuple[int, Ballot]] = frozenset()

    def last_vote(self, node: int, below: Ballot | None = None) -> Ballot:
        """Return the highest ballot in which `node` has voted, optionally below a bound."""
        ballots = [ballot for voter, ballot in self.votes if voter == node and (below is None or ballot < below)]
        return max(ballots, default=())


class State(Immutable):
    """Each node's promised ballot and applied count, the slots (numbered from 1), and all decisions and promises."""

    promised: tuple[Ballot, ...]
    applied: tuple[int, ...]
    slots: tuple[Slot, ...]
    decided: frozenset[tuple[int, Hashable]] = frozenset()
    promises: frozenset[tuple[int, Ballot]] = frozenset()


class PaxosLog:
    """Each ballot has its own proposer, which may propose one command per slot."""

    def __init__(self, nodes: int = 2, commands: int = 2, ballots: int = 2, slots: int = 1) -> None:
        self.nodes, self.slots, self.quorum = range(nodes), range(1, slots + 1), nodes // 2 + 1
        self.ballots = [(number,) for number in range(1, ballots + 1)]
        self.commands = [f"c{number}" for number in range(1, commands + 1)]
        self.snapshots = range(slots + 1)

    def initial(self) -> State:
        return State(((),) * len(self.nodes), (0,) * len(self.nodes), (Slot(),) * len(self.slots))

    def outline(self, state: State) -> Hashable:
        """Classify the nodes by the age of their promise and of their vote in the first open slot, and count its rival commands."""
        decided = dict(state.decided)
        slot = next((each for number, each in enumerate(state.slots, 1) if number not in decided), Slot())
        pairs = [(state.promised[node], slot.last_vote(node)) for node in self.nodes]
        ballots = sorted({ballot for pair in pairs for ballot in pair}, reverse=True)
        kinds = frozenset(tuple(min(ballots.index(each), 2) if each else None for each in pair) for pair in pairs)
        return kinds, min(len({command for _, command in slot.proposals}), 2)

    @action("nodes", "ballots")
    def promise(self, state: State, node: int, ballot: Ballot) -> State | None:
        """Phase 1: a node promises to ignore lower ballots."""
        if not self.may_promise(state, node, ballot):
            return None
        return replace(state, promised=put(state.promised, node, ballot), promises=state.promises | {(node, ballot)})

    def may_promise(self, state: State, node: int, ballot: Ballot) -> bool:
        return ballot > state.promised[node]

    @action("slots", "ballots", "commands")
    def propose(self, state: State, number: int, ballot: Ballot, command: Hashable) -> State | None:
        """Phase 2a: a proposer proposes a command, once per slot and ballot."""
        slot = state.slots[number - 1]
        votes = [slot.last_vote(node, ballot) for node in self.nodes if (node, ballot) in state.promises]
        if not self.is_first(slot, ballot):
            return None
        if not any(self.is_safe(slot, latest, command) for latest in self.latest_votes(votes)):
            return None
        slot = Slot(slot.proposals | {(ballot, command)}, slot.votes)
        return replace(state, slots=put(state.slots, number - 1, slot))

    def is_first(self, slot: Slot, ballot: Ballot) -> bool:
        return ballot not in dict(slot.proposals)

    def latest_votes(self, votes: list[Ballot]) -> list[Ballot]:
        """Return the votes that are the latest in some quorum."""
        return sorted(votes)[self.quorum - 1 :]

    def is_safe(self, slot: Slot, latest: Ballot, command: Hashable) -> bool:
        """Return whether the latest vote in a quorum of promises, if there is one, was for `command`."""
        return not latest or (latest, command) in slot.proposals

    @action("nodes", "slots", "ballots")
    def accept(self, state: State, node: int, number: int, ballot: Ballot) -> State | None:
        """Phase 2b: a node votes for a proposal, unless it has promised a higher ballot."""
        slot = state.slots[number - 1]
        if not self.may_accept(state, node, ballot) or ballot not in dict(slot.proposals):
            return None
        slot = Slot(slot.proposals, slot.votes | {(node, ballot)})
        return replace(state, promised=put(state.promised, node, ballot), slots=put(state.slots, number - 1, slot))

    def may_accept(self, state: State, node: int, ballot: Ballot) -> bool:
        return ballot >= state.promised[node]

    @action("slots", "commands")
    def decide(self, state: State, number: int, command: Hashable) -> State | None:
        """A learner learns that a command is chosen."""
        if (number, command) in state.decided:
            return state
        if not self.is_chosen(state.slots[number - 1], command):
            return None
        return replace(state, decided=state.decided | {(number, command)})

    def is_chosen(self, slot: Slot, command: Hashable) -> bool:
        """Return whether a quorum has voted for `command` in one ballot."""
        ballots = [ballot for _, ballot in slot.votes if (ballot, command) in slot.proposals]
        return any(ballots.count(ballot) >= self.quorum for ballot in ballots)

    @action("nodes", "commands")
    def apply(self, state: State, node: int, command: Hashable) -> State | None:
        """A node applies the command decided for its next slot."""
        if (state.applied[node] + 1, command) not in state.decided:
            return None
        return replace(state, applied=put(state.applied, node, state.applied[node] + 1))

    @action("nodes", "snapshots")
    def load(self, state: State, node: int, snapshot: int) -> State | None:
        """A node loads a snapshot of decided slots: its own after a restart, or another node's."""
        if sum(number <= snapshot for number in dict(state.decided)) < snapshot:
            return None
        return replace(state, applied=put(state.applied, node, snapshot))

    @invariant
    def one_command_in_a_slot(self, state: State) -> bool:
        """No slot is decided for two commands."""
        return len(dict(state.decided)) == len(state.decided)


class ProposesAnything(PaxosLog):
    """A proposer ignores earlier votes."""

    def is_safe(self, slot: Slot, latest: Ballot, command: Hashable) -> bool:  # noqa: ARG002
        return True


class DecidesUnasked(PaxosLog):
    """A proposer treats its command as chosen without any votes."""

    def is_chosen(self, slot: Slot, command: Hashable) -> bool:
        return command in dict(slot.proposals).values()


class AsksTooFew(PaxosLog):
    """A proposer needs only one promise."""

    def latest_votes(self, votes: list[Ballot]) -> list[Ballot]:
        return votes


class AdoptsAnyVote(PaxosLog):
    """A proposer adopts any reported vote instead of the latest."""

    def latest_votes(self, votes: list[Ballot]) -> list[Ballot]:
        return [*super().latest_votes(votes), *(vote for vote in votes if vote and len(votes) >= self.quorum)]


class CountsAcrossBallots(PaxosLog):
    """A learner adds up the votes of different ballots."""

    def is_chosen(self, slot: Slot, command: Hashable) -> bool:
        return len({node for node, ballot in slot.votes if (ballot, command) in slot.proposals}) >= self.quorum


def _single_vote(number: int, command: str, voter: int, other: int) -> list[SpecStep]:
    """Return the steps of a ballot that two nodes promise, and in which only `voter` votes."""
    ballot = (number,)
    promises = [step("promise", node, ballot) for node in (voter, other)]
    return [*promises, step("propose", 1, ballot, command), step("accept", voter, 1, ballot)]


_RIVAL_VOTES: Final = (*_single_vote(1, "c1", 0, 1), *_single_vote(2, "c2", 1, 2))

SPEC: Final = Specification(
    name="multi-paxos",
    protocol=PaxosLog,
    broken={
        "proposes-anything": ProposesAnything,
        "decides-unasked": DecidesUnasked,
        "asks-too-few": AsksTooFew,
        "adopts-any-vote": AdoptsAnyVote,
        "counts-across-ballots": CountsAcrossBallots,
        "promises-old-ballots": without(PaxosLog, "may_promise", "A node promises a lower ballot than before."),
        "proposes-twice": without(PaxosLog, "is_first", "A proposer proposes two commands in one slot and ballot."),
        "forgets-promises": without(PaxosLog, "may_accept", "A node votes in any ballot, regardless of its promises."),
    },
    starts={"two-ballots": _RIVAL_VOTES, "three-ballots": (*_RIVAL_VOTES, *_single_vote(3, "c1", 2, 0))},
    minimums={"nodes": 1, "ballots": 1, "slots": 1},
)
