"""The election of a leader in Raft, without logs (Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm, 2014).

Messages are never taken off the network: one that is lost is one that nobody receives. A node that restarts knows its term and
its vote, which are on disk, and nothing else.
"""

from __future__ import annotations

from typing import Any, Final, Literal

from .protocol import Immutable, action, invariant, put, replace
from .specification import Specification


class RequestVote(Immutable):
    """A candidate asks everybody for a vote."""

    term: int
    candidate: int


class Vote(Immutable):
    """A node votes for a candidate."""

    term: int
    voter: int
    candidate: int


class Node(Immutable):
    """What a node knows; the votes are those that it got."""

    term: int = 0
    voted_for: int | None = None
    role: Literal["follower", "candidate", "leader"] = "follower"
    votes: frozenset[int] = frozenset()


class State(Immutable):
    """All nodes, and all messages."""

    nodes: tuple[Node, ...]
    messages: frozenset[RequestVote | Vote] = frozenset()


class ElectionSafety:
    """What holds in every Raft whose nodes have a term and a role."""

    @invariant
    def one_leader_in_a_term(self, state: Any) -> bool:
        """Election safety (figure 3 of the paper)."""
        terms = [node.term for node in state.nodes if node.role == "leader"]
        return len(terms) == len(set(terms))


class Election(ElectionSafety):
    """Nodes become candidates whenever they like."""

    def __init__(self, nodes: int = 3, terms: int = 2) -> None:
        self.nodes, self.terms = range(nodes), terms

    def initial(self) -> State:
        """All follow nobody in term 0."""
        return State(nodes=(Node(),) * len(self.nodes))

    def within(self, state: State) -> bool:
        """No node is in a later term."""
        return all(node.term <= self.terms for node in state.nodes)

    @action("nodes")
    def time_out(self, state: State, node: int) -> State | None:
        """A node that hears from no leader becomes a candidate in the next term, and votes for itself."""
        if state.nodes[node].role == "leader":
            return None
        term = state.nodes[node].term + 1
        candidate = Node(term, node, "candidate", frozenset({node}))
        return State(put(state.nodes, node, candidate), state.messages | {RequestVote(term, node)})

    @action("nodes", RequestVote)
    def vote(self, state: State, node: int, request: RequestVote) -> State | None:
        """A node votes for the first candidate that asks it in a term."""
        voter = state.nodes[node]
        if node == request.candidate or not self.may_vote(voter, request):
            return None
        is_later = request.term > voter.term
        voter = Node(request.term, request.candidate) if is_later else replace(voter, voted_for=request.candidate)
        answer = Vote(request.term, node, request.candidate)
        return State(put(state.nodes, node, voter), state.messages | {answer})

    def may_vote(self, voter: Node, request: RequestVote) -> bool:
        """Whether the term is new to the voter, or its vote in this term is still free."""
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
        """Whether it was given in this term."""
        return vote.term == candidate.term

    @action("nodes")
    def lead(self, state: State, node: int) -> State | None:
        """A candidate with the votes of a majority leads."""
        candidate = state.nodes[node]
        if candidate.role != "candidate" or 2 * len(candidate.votes) <= len(self.nodes):
            return None
        return replace(state, nodes=put(state.nodes, node, replace(candidate, role="leader")))

    @action("nodes")
    def restart(self, state: State, node: int) -> State:
        """A node comes back with what is on its disk."""
        return replace(state, nodes=put(state.nodes, node, self.restored(state.nodes[node])))

    def restored(self, node: Node) -> Node:
        """Its term and its vote."""
        return Node(node.term, node.voted_for)


class VoteNotOnDisk(Election):
    """A node forgets for whom it has voted when it restarts."""

    def restored(self, node: Node) -> Node:
        """Its term."""
        return Node(node.term)


class CountsOldVotes(Election):
    """A candidate counts a vote that it got in an earlier term."""

    def is_counted(self, candidate: Node, vote: Vote) -> bool:  # noqa: ARG002
        """Always."""
        return True


SPEC: Final = Specification(
    name="raft-election",
    protocol=Election,
    broken={"vote-not-on-disk": VoteNotOnDisk, "counts-old-votes": CountsOldVotes},
)
