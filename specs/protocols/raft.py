"""Raft with logs and restarts (Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm, 2014).

An entry is the term in which it was proposed, and a leader sends its whole log. No message is ever taken off the network: one that
is lost is one that nobody looks at. So votes and acknowledgements are counted there.
"""

from __future__ import annotations

from typing import Final

from .protocol import action, invariant, put, replace
from .raft_election import ElectionSafety, Vote
from .raft_state import Append, Appended, Log, Node, RequestVote, State
from .specification import Specification


class Raft(ElectionSafety):
    """Nodes restart, and become candidates, whenever they like."""

    def __init__(self, nodes: int = 3, terms: int = 2, entries: int = 1) -> None:
        self.nodes, self.terms, self.entries = range(nodes), terms, entries

    def initial(self) -> State:
        """All follow nobody in term 0, and have an empty log."""
        return State(nodes=(Node(),) * len(self.nodes))

    def within(self, state: State) -> bool:
        """No node is in a later term, or has more entries."""
        return all(node.term <= self.terms and len(node.log) <= self.entries for node in state.nodes)

    @action("nodes")
    def time_out(self, state: State, number: int) -> State | None:
        """A node that hears from no leader becomes a candidate in the next term, and votes for itself."""
        node = state.nodes[number]
        if node.role == "leader":
            return None
        request = RequestVote(node.term + 1, number, node.log)
        candidate = Node(request.term, number, node.log, "candidate")
        return State(put(state.nodes, number, candidate), state.messages | {request})

    @action("nodes", RequestVote)
    def vote(self, state: State, number: int, request: RequestVote) -> State | None:
        """A node votes for the first candidate of a term that has all that may be committed."""
        voter, answer = in_term(state.nodes[number], request.term), set[Vote]()
        if number == request.candidate or request.term < voter.term:
            return None
        if voter.voted_for in {None, request.candidate} and self.may_lead(request.log, voter.log):
            voter, answer = replace(voter, voted_for=request.candidate), {Vote(request.term, number, request.candidate)}
        return State(put(state.nodes, number, voter), state.messages | answer)

    def may_lead(self, log: Log, of_voter: Log) -> bool:
        """Whether a log is at least as up-to-date as that of the voter (section 5.4.1)."""
        return (log[-1:], len(log)) >= (of_voter[-1:], len(of_voter))

    @action("nodes")
    def lead(self, state: State, number: int) -> State | None:
        """A candidate with the votes of a majority leads; one of them is its own."""
        node = state.nodes[number]
        votes = sum(Vote(node.term, voter, number) in state.messages for voter in self.nodes)
        if node.role != "candidate" or 2 * (votes + 1) <= len(self.nodes):
            return None
        return replace(state, nodes=put(state.nodes, number, replace(node, role="leader")))

    @action("nodes")
    def propose(self, state: State, number: int) -> State | None:
        """A leader takes a command from a client, and tells everybody, itself included."""
        node = state.nodes[number]
        if node.role != "leader":
            return None
        message = Append(node.term, (*node.log, node.term))
        nodes = put(state.nodes, number, replace(node, log=message.log))
        return State(nodes, state.messages | {message, Appended(number, message)})

    @action("nodes", Append)
    def append(self, state: State, number: int, message: Append) -> State | None:
        """A node takes over what its leader has, unless it has it already."""
        node = in_term(state.nodes[number], message.term)
        if node.role == "leader" or message.term < node.term:
            return None
        log = node.log if node.log[: len(message.log)] == message.log else message.log
        nodes = put(state.nodes, number, replace(node, role="follower", log=log))
        return State(nodes, state.messages | {Appended(number, message)})

    @action("nodes")
    def restart(self, state: State, number: int) -> State:
        """A node comes back with what is on its disk."""
        return replace(state, nodes=put(state.nodes, number, replace(state.nodes[number], role="follower")))

    @invariant
    def leaders_are_complete(self, state: State) -> bool:
        """A leader has all that a majority acknowledged in an earlier term, and is thus committed (figure 3)."""
        acks = [each.message for each in state.messages if type(each) is Appended]
        committed = [each for each in acks if 2 * acks.count(each) > len(self.nodes)]
        leaders = [node for node in state.nodes if node.role == "leader"]
        return all(
            leader.log[: len(each.log)] == each.log
            for each in committed
            for leader in leaders
            if leader.term > each.term
        )


def in_term(node: Node, term: int) -> Node:
    """The node, which follows nobody yet if the term is new to it."""
    return Node(term, None, node.log) if term > node.term else node


class IgnoresLogs(Raft):
    """A node votes for a candidate that lacks entries."""

    def may_lead(self, log: Log, of_voter: Log) -> bool:  # noqa: ARG002
        """Always."""
        return True


class LogNotOnDisk(Raft):
    """A node forgets its log when it restarts."""

    def restart(self, state: State, number: int) -> State:
        """It comes back with its term and its vote."""
        node = state.nodes[number]
        return replace(state, nodes=put(state.nodes, number, Node(node.term, node.voted_for)))


SPEC: Final = Specification(
    name="raft", protocol=Raft, broken={"ignores-logs": IgnoresLogs, "log-not-on-disk": LogNotOnDisk}
)
