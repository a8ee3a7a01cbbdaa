"""Raft with logs and restarts (Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm, 2014).

An entry is represented by the term in which it was proposed, and a leader sends its whole log. Messages stay in the network
forever, so votes and acknowledgements are counted there; a lost message is one that is never received.
"""

from __future__ import annotations

from typing import Final

from .protocol import action, invariant, put, replace
from .raft_election import ElectionSafety, Vote
from .raft_state import Append, Appended, Log, Node, RequestVote, State
from .specification import Specification


class Raft(ElectionSafety):
    """Nodes restart and time out at arbitrary times."""

    def __init__(self, nodes: int = 3, terms: int = 2, entries: int = 1) -> None:
        self.nodes, self.terms, self.entries = range(nodes), terms, entries

    def initial(self) -> State:
        return State(nodes=(Node(),) * len(self.nodes))

    def within(self, state: State) -> bool:
        """Bound the terms and the log lengths."""
        return all(node.term <= self.terms and len(node.log) <= self.entries for node in state.nodes)

    @action("nodes")
    def time_out(self, state: State, number: int) -> State | None:
        """A node times out, becomes a candidate in the next term and votes for itself."""
        node = state.nodes[number]
        if node.role == "leader":
            return None
        request = RequestVote(node.term + 1, number, node.log)
        candidate = Node(request.term, number, node.log, "candidate")
        return State(put(state.nodes, number, candidate), state.messages | {request})

    @action("nodes", RequestVote)
    def vote(self, state: State, number: int, request: RequestVote) -> State | None:
        """A node votes for the first candidate of a term whose log is up to date."""
        voter, reply = in_term(state.nodes[number], request.term), set[Vote]()
        if number == request.candidate or request.term < voter.term:
            return None
        if voter.voted_for in {None, request.candidate} and self.may_lead(request.log, voter.log):
            voter, reply = replace(voter, voted_for=request.candidate), {Vote(request.term, number, request.candidate)}
        return State(put(state.nodes, number, voter), state.messages | reply)

    def may_lead(self, log: Log, voter_log: Log) -> bool:
        """Return whether `log` is at least as up-to-date as the voter's (section 5.4.1)."""
        return (log[-1:], len(log)) >= (voter_log[-1:], len(voter_log))

    @action("nodes")
    def lead(self, state: State, number: int) -> State | None:
        """A candidate with a majority of votes, including its own, becomes leader."""
        node = state.nodes[number]
        votes = sum(Vote(node.term, voter, number) in state.messages for voter in self.nodes)
        if node.role != "candidate" or 2 * (votes + 1) <= len(self.nodes):
            return None
        return replace(state, nodes=put(state.nodes, number, replace(node, role="leader")))

    @action("nodes")
    def propose(self, state: State, number: int) -> State | None:
        """A leader appends a client's command and sends its log to all nodes."""
        node = state.nodes[number]
        if node.role != "leader":
            return None
        message = Append(node.term, (*node.log, node.term))
        nodes = put(state.nodes, number, replace(node, log=message.log))
        return State(nodes, state.messages | {message, Appended(number, message)})

    @action("nodes", Append)
    def append(self, state: State, number: int, message: Append) -> State | None:
        """A node adopts its leader's log, unless it already has it."""
        node = in_term(state.nodes[number], message.term)
        if node.role == "leader" or message.term < node.term:
            return None
        log = node.log if node.log[: len(message.log)] == message.log else message.log
        nodes = put(state.nodes, number, replace(node, role="follower", log=log))
        return State(nodes, state.messages | {Appended(number, message)})

    @action("nodes")
    def restart(self, state: State, number: int) -> State:
        """A node restarts with its durable state."""
        return replace(state, nodes=put(state.nodes, number, replace(state.nodes[number], role="follower")))

    @invariant
    def leaders_are_complete(self, state: State) -> bool:
        """A leader has every entry that was committed in an earlier term (Raft paper, figure 3)."""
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
    """Return the node as a follower in `term` if that term is later than its own."""
    return Node(term, None, node.log) if term > node.term else node


class IgnoresLogs(Raft):
    """A node votes for a candidate that lacks entries."""

    def may_lead(self, log: Log, voter_log: Log) -> bool:  # noqa: ARG002
        return True


class LogNotOnDisk(Raft):
    """A node forgets its log when it restarts."""

    def restart(self, state: State, number: int) -> State:
        """A node restarts with only its term and vote."""
        node = state.nodes[number]
        return replace(state, nodes=put(state.nodes, number, Node(node.term, node.voted_for)))


SPEC: Final = Specification(
    name="raft",
    protocol=Raft,
    broken={"ignores-logs": IgnoresLogs, "log-not-on-disk": LogNotOnDisk},
    minimums={"nodes": 1, "terms": 1},
)
