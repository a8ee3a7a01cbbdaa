"""Single-decree Paxos (Lamport, Paxos Made Simple, 2001).

Promises and votes are durable, so restarting an acceptor changes nothing. Messages stay in the network forever; a lost message
is one that is never received.
"""

from __future__ import annotations

from itertools import combinations
from typing import Final, TypeAlias

from .mutations import without, without_update
from .protocol import Immutable, action, invariant, put, replace
from .specification import Specification
from .steps import SpecStep, step

Vote: TypeAlias = tuple[int, str | None]
"""A ballot and a value."""

NEVER: Final[Vote] = (0, None)
"""The last vote of an acceptor that has not voted. Ballots start at 1."""


class Prepare(Immutable):
    """Phase 1a: a proposer asks for promises."""

    ballot: int


class Promise(Immutable):
    """Phase 1b: an acceptor promises to ignore lower ballots, and reports its last vote."""

    acceptor: int
    ballot: int
    vote: Vote


class Propose(Immutable):
    """Phase 2a: a proposer asks for votes."""

    ballot: int
    value: str


class Accepted(Immutable):
    """Phase 2b: an acceptor has voted."""

    acceptor: int
    ballot: int
    value: str


class State(Immutable):
    """Each acceptor's highest ballot and last vote, and all messages sent."""

    promised: tuple[int, ...]
    votes: tuple[Vote, ...]
    messages: frozenset[Prepare | Promise | Propose | Accepted] = frozenset()


class Paxos:
    """Each ballot has its own proposer, which may propose one value."""

    def __init__(self, acceptors: int = 3, values: int = 2, ballots: int = 2) -> None:
        self.acceptors, self.ballots = range(acceptors), range(1, ballots + 1)
        self.values = [f"v{number}" for number in range(1, values + 1)]
        self.quorum = acceptors // 2 + 1
        self.proposals = [Propose(ballot, value) for ballot in self.ballots for value in self.values]
        self.rivals = {
            each: {other for other in self.proposals if other.ballot == each.ballot} for each in self.proposals
        }

    def initial(self) -> State:
        return State(promised=(0,) * len(self.acceptors), votes=(NEVER,) * len(self.acceptors))

    def outline(self, state: State) -> object:
        """Return the numbers of different promises and values among the acceptors, and whether a value is chosen."""
        return len(set(state.promised)), len({value for _, value in state.votes}), bool(self.chosen(state))

    @action("ballots")
    def prepare(self, state: State, ballot: int) -> State | None:
        """Phase 1a."""
        if Prepare(ballot) in state.messages:
            return None
        return replace(state, messages=state.messages | {Prepare(ballot)})

    @action("acceptors", "ballots")
    def promise(self, state: State, acceptor: int, ballot: int) -> State | None:
        """Phase 1b."""
        if not self.may_promise(state, acceptor, ballot) or Prepare(ballot) not in state.messages:
            return None
        reply = Promise(acceptor, ballot, state.votes[acceptor])
        return replace(state, promised=put(state.promised, acceptor, ballot), messages=state.messages | {reply})

    def may_promise(self, state: State, acceptor: int, ballot: int) -> bool:
        return ballot > state.promised[acceptor]

    @action("proposals")
    def propose(self, state: State, proposal: Propose) -> State | None:
        """Phase 2a."""
        if not self.is_first(state, proposal) or not self.is_safe(state, proposal):
            return None
        return replace(state, messages=state.messages | {proposal})

    def is_first(self, state: State, proposal: Propose) -> bool:
        return state.messages.isdisjoint(self.rivals[proposal])

    def is_safe(self, state: State, proposal: Propose) -> bool:
        """Return whether a quorum has promised and its latest vote, if there is one, was for this value."""
        votes = [each.vote for each in state.messages if type(each) is Promise and each.ballot == proposal.ballot]
        return any(value in {None, proposal.value} for _, value in self.latest_votes(votes))

    def latest_votes(self, votes: list[Vote]) -> list[Vote]:
        """Return the latest vote of each quorum."""
        return [max(quorum) for quorum in combinations(votes, self.quorum)]

    @action("acceptors", "proposals")
    def accept(self, state: State, acceptor: int, proposal: Propose) -> State | None:
        """Phase 2b."""
        if not self.is_proposed(state, proposal) or not self.may_accept(state, acceptor, proposal):
            return None
        ballot, value = proposal.ballot, proposal.value
        if state.votes[acceptor] == (ballot, value):
            return None
        return State(
            promised=put(state.promised, acceptor, ballot),
            votes=put(state.votes, acceptor, (ballot, value)),
            messages=state.messages | {Accepted(acceptor, ballot, value)},
        )

    def is_proposed(self, state: State, proposal: Propose) -> bool:
        return proposal in state.messages

    def may_accept(self, state: State, acceptor: int, proposal: Propose) -> bool:
        return proposal.ballot >= state.promised[acceptor]

    def chosen(self, state: State) -> set[str]:
        """Return the values that a quorum has accepted in one ballot."""
        votes = [(each.ballot, each.value) for each in state.messages if type(each) is Accepted]
        return {vote[1] for vote in votes if votes.count(vote) >= self.quorum}

    @invariant
    def one_value_is_chosen(self, state: State) -> bool:
        """At most one value is chosen, that is, accepted by a quorum in one ballot."""
        return len(self.chosen(state)) <= 1


class ForgetsPromises(Paxos):
    """An acceptor votes in any ballot, regardless of its promises."""

    def may_accept(self, state: State, acceptor: int, proposal: Propose) -> bool:  # noqa: ARG002
        return True


class IgnoresVotes(Paxos):
    """A proposer ignores the votes that acceptors report."""

    def is_safe(self, state: State, proposal: Propose) -> bool:
        promises = [each for each in state.messages if type(each) is Promise and each.ballot == proposal.ballot]
        return len(promises) >= self.quorum


class AsksTooFew(Paxos):
    """A proposer needs only one promise."""

    def latest_votes(self, votes: list[Vote]) -> list[Vote]:
        return votes


class AdoptsAnyVote(Paxos):
    """A proposer adopts any reported vote instead of the latest."""

    def latest_votes(self, votes: list[Vote]) -> list[Vote]:
        return [*super().latest_votes(votes), *(vote for vote in votes if vote != NEVER and len(votes) >= self.quorum)]


def _propose(ballot: int, value: str) -> list[SpecStep]:
    """Return the steps in which acceptors 0 and 1 promise a ballot, and its proposer proposes `value`."""
    promises = [step("promise", acceptor, ballot) for acceptor in (0, 1)]
    return [step("prepare", ballot), *promises, step("propose", Propose(ballot, value))]


SPEC: Final = Specification(
    name="paxos",
    protocol=Paxos,
    broken={
        "forgets-promises": ForgetsPromises,
        "ignores-votes": IgnoresVotes,
        "asks-too-few": AsksTooFew,
        "adopts-any-vote": AdoptsAnyVote,
        "promises-old-ballots": without(Paxos, "may_promise", "An acceptor promises a lower ballot than before."),
        "proposes-twice": without(Paxos, "is_first", "A proposer proposes two values in one ballot."),
        "accepts-unproposed": without(Paxos, "is_proposed", "An acceptor votes for a value that was not proposed."),
        "forgets-votes": without_update(Paxos, "accept", "votes", "An acceptor does not record its vote."),
        "accepts-without-promise": without_update(Paxos, "accept", "promised", "A vote does not raise the promise."),
    },
    starts={"two-proposals": (*_propose(1, "v1"), *_propose(2, "v2"))},
    minimums={"acceptors": 1, "values": 1, "ballots": 1},
)
