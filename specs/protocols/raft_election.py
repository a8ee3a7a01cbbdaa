"""Raft leader election without logs (Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm, 2014).

Messages stay in the network forever; a lost message is one that is never received. Only a node's term and vote survive a restart.
"""

from __future__ import annotations

from typing import Any, Final, Literal

from .mutations import not_durable, without, without_new_term, without_update
from .protocol import Immutable, action, invariant, put, replace
from .specification import Specification

__all__ = ["SPEC", "Election", "Node", "RequestVote", "State", "Vote"]


class RequestVote(Immutable):
    """A candidate's request for votes, sent to all nodes."""

    term: int
    candidate: int


class Vote(Immutable):
    """A node votes for a candidate."""

    term: int
    voter: int
    candidate: int


class Node(Immutable):
    """The state of a node. `votes` holds the votes that it has received."""

    term: int = 0
    voted_for: int | None = None
    role: Literal["follower", "candidate", "leader"] = "follower"
    votes: frozenset[int] = frozenset()


class State(Immutable):
    """The nodes and all messages sent."""

    nodes: tuple[Node, ...]
    messages: frozenset[RequestVote | Vote] = frozenset()


class ElectionSafety:
    """The election safety invariant, for any Raft whose nodes have a term and a role."""

    @invariant
    def one_leader_in_a_term(self, state: Any) -> bool:
        """Each term has at most one leader (election safety; Raft paper, figure 3)."""
        terms = [node.term for node in state.nodes if node.role == "leader"]
        return len(terms) == len(set(terms))


class Election(ElectionSafety):
    """Nodes time out and become candidates at arbitrary times."""

    def __init__(self, nodes: int = 3, terms: int = 2) -> None:
        self.nodes, self.terms = range(nodes), terms

    def initial(self) -> State:
        return State(nodes=(Node(),) * len(self.nodes))

    def within(self, state: State) -> bool:
        """Bound the terms."""
        return all(node.term <= self.terms for node in state.nodes)

    @action("nodes")
    def time_out(self, state: State, node: int) -> State | None:
        """A node times out, becomes a candidate in the next term and votes for itself."""
        if state.nodes[node].role == "leader":
            return None
        candidate = self.as_candidate(state.nodes[node], node)
        return State(put(state.nodes, node, candidate), state.messages | {RequestVote(candidate.term, node)})

    def as_candidate(self, node: Node, number: int) -> Node:
        return Node(node.term + 1, number, "candidate", frozenset({number}))

    @action("nodes", RequestVote)
    def vote(self, state: State, node: int, request: RequestVote) -> State | None:
        """A node votes for the first candidate that asks it in a term."""
        voter = state.nodes[node]
        if node == request.candidate or not self.may_vote(voter, request):
            return None
        is_later = request.term > voter.term
        voter = Node(request.term, request.candidate) if is_later else replace(voter, voted_for=request.candidate)
        reply = Vote(request.term, node, request.candidate)
        return State(put(state.nodes, node, voter), state.messages | {reply})

    def may_vote(self, voter: Node, request: RequestVote) -> bool:
        is_free = voter.voted_for in {None, request.candidate}
        return request.term > voter.term or (request.term == voter.term and is_free)

    @action(Vote)
    def count(self, state: State, vote: Vote) -> State | None:
        """A candidate counts a vote of its term."""
        candidate = state.nodes[vote.candidate]
        if candidate.role != "candidate" or not self.is_counted(candidate, vote):
            return None
        candidate = replace(candidate, votes=candidate.votes | {vote.voter})
        return replace(state, nodes=put(state.nodes, vote.candidate, candidate))

    def is_counted(self, candidate: Node, vote: Vote) -> bool:
        return vote.term == candidate.term

    @action("nodes")
    def lead(self, state: State, node: int) -> State | None:
        """A candidate with a majority of votes becomes leader."""
        candidate = state.nodes[node]
        if candidate.role != "candidate" or not self.is_elected(candidate):
            return None
        return replace(state, nodes=put(state.nodes, node, replace(candidate, role="leader")))

    def is_elected(self, candidate: Node) -> bool:
        return 2 * len(candidate.votes) > len(self.nodes)

    @action("nodes")
    def restart(self, state: State, node: int) -> State:
        """A node restarts with its durable state."""
        return replace(state, nodes=put(state.nodes, node, self.restored(state.nodes[node])))

    def restored(self, node: Node) -> Node:
        return Node(node.term, node.voted_for)


class VoteNotOnDisk(Election):
    """A node forgets its vote when it restarts."""

    def restored(self, node: Node) -> Node:
        return Node(node.term)


class CountsOldVotes(Election):
    """A candidate counts votes from earlier terms."""

    def is_counted(self, candidate: Node, vote: Vote) -> bool:  # noqa: ARG002
        return True


class KeepsOldVotes(Election):
    """A candidate that times out keeps the votes that it has received."""

    def as_candidate(self, node: Node, number: int) -> Node:
        return replace(super().as_candidate(node, number), votes=node.votes | {number})


class VotesForAll(Election):
    """A node votes for every candidate of a term."""

    def may_vote(self, voter: Node, request: RequestVote) -> bool:
        return request.term >= voter.term


class VotesInOldTerms(Election):
    """A node grants requests of earlier terms."""

    def may_vote(self, voter: Node, request: RequestVote) -> bool:
        return request.term < voter.term or super().may_vote(voter, request)


SPEC: Final = Specification(
    name="raft-election",
    protocol=Election,
    broken={
        "vote-not-on-disk": VoteNotOnDisk,
        "counts-old-votes": CountsOldVotes,
        "stands-in-same-term": without_new_term(Election),
        "keeps-old-votes": KeepsOldVotes,
        "votes-for-all": VotesForAll,
        "votes-in-old-terms": VotesInOldTerms,
        "forgets-own-vote": without_update(Election, "time_out", "voted_for", "A candidate can also vote for another."),
        "forgets-vote": without_update(Election, "vote", "voted_for", "A node does not record its vote."),
        "stays-leader": without_update(Election, "vote", "role", "A leader stays leader in a later term."),
        "leads-unelected": without(Election, "is_elected", "A candidate does not wait for a majority of votes."),
        "term-not-on-disk": not_durable(Election, "term"),
    },
    minimums={"nodes": 1, "terms": 1},
)
