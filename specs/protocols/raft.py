"""Raft with logs and restarts (Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm, 2014).

An entry is represented by the term in which it was proposed, and a leader sends its whole log. Messages stay in the network
forever, so votes and acknowledgements are counted there; a lost message is one that is never received.
"""

from __future__ import annotations

from typing import Final

from .mutations import not_durable, without, without_new_term, without_update
from .protocol import action, invariant, put, replace
from .raft_election import ElectionSafety, Vote
from .raft_state import Append, Appended, Log, Node, RequestVote, State
from .specification import Specification
from .steps import SpecStep, step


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
        if not self.is_from_another(number, request) or request.term < voter.term:
            return None
        if self.is_free_for(voter, request.candidate) and self.may_lead(request.log, voter.log):
            voter, reply = replace(voter, voted_for=request.candidate), {Vote(request.term, number, request.candidate)}
        return State(put(state.nodes, number, voter), state.messages | reply)

    def is_from_another(self, number: int, request: RequestVote) -> bool:
        return number != request.candidate

    def is_free_for(self, node: Node, candidate: int) -> bool:
        return node.voted_for in {None, candidate}

    def may_lead(self, log: Log, voter_log: Log) -> bool:
        """Return whether `log` is at least as up-to-date as the voter's (section 5.4.1)."""
        return (log[-1:], len(log)) >= (voter_log[-1:], len(voter_log))

    @action("nodes")
    def lead(self, state: State, number: int) -> State | None:
        """A candidate with a majority of votes, including its own, becomes leader."""
        node = state.nodes[number]
        votes = sum(Vote(node.term, voter, number) in state.messages for voter in self.nodes)
        if node.role != "candidate" or not self.is_elected(votes + 1):
            return None
        return replace(state, nodes=put(state.nodes, number, replace(node, role="leader")))

    def is_elected(self, votes: int) -> bool:
        return 2 * votes > len(self.nodes)

    @action("nodes")
    def propose(self, state: State, number: int) -> State | None:
        """A leader appends a client's command and sends its log to all nodes."""
        node = state.nodes[number]
        if not self.may_propose(node):
            return None
        message = Append(node.term, (*node.log, node.term))
        nodes = put(state.nodes, number, replace(node, log=message.log))
        return State(nodes, state.messages | {message, Appended(number, message)})

    def may_propose(self, node: Node) -> bool:
        return node.role == "leader"

    @action("nodes", Append)
    def append(self, state: State, number: int, message: Append) -> State | None:
        """A node adopts its leader's log, unless it already has it."""
        node = in_term(state.nodes[number], message.term)
        if node.role == "leader" or not self.is_current(node, message):
            return None
        log = message.log if self.lacks(node, message) else node.log
        nodes = put(state.nodes, number, replace(node, role="follower", log=log))
        return State(nodes, state.messages | {Appended(number, message)})

    def is_current(self, node: Node, message: Append) -> bool:
        return message.term >= node.term

    def lacks(self, node: Node, message: Append) -> bool:
        return node.log[: len(message.log)] != message.log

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


class IgnoresLastTerm(Raft):
    """A voter compares only the lengths of the logs."""

    def may_lead(self, log: Log, voter_log: Log) -> bool:
        return len(log) >= len(voter_log)


class IgnoresLogLength(Raft):
    """A voter compares only the terms of the last entries."""

    def may_lead(self, log: Log, voter_log: Log) -> bool:
        return log[-1:] >= voter_log[-1:]


class VotesInOldTerms(Raft):
    """A node returns to the earlier term of a request, and votes again."""

    def vote(self, state: State, number: int, request: RequestVote) -> State | None:
        node = state.nodes[number]
        voter = Node(request.term, None, node.log) if request.term < node.term else node
        return super().vote(replace(state, nodes=put(state.nodes, number, voter)), number, request)


def _lead_and_propose(leader: int, term: int) -> list[SpecStep]:
    """Return the steps in which a node with an empty log is elected by node 1, and appends an entry."""
    election = [*[step("time_out", leader)] * term, step("vote", 1, RequestVote(term, leader, ()))]
    return [*election, step("lead", leader), step("propose", leader)]


SPEC: Final = Specification(
    name="raft",
    protocol=Raft,
    broken={
        "ignores-logs": IgnoresLogs,
        "log-not-on-disk": LogNotOnDisk,
        "ignores-last-term": IgnoresLastTerm,
        "ignores-log-length": IgnoresLogLength,
        "votes-in-old-terms": VotesInOldTerms,
        "votes-for-all": without(Raft, "is_free_for", "A node votes for every candidate of a term."),
        "forgets-own-vote": without_update(Raft, "time_out", "voted_for", "A candidate can also vote for another."),
        "forgets-vote": without_update(Raft, "vote", "voted_for", "A node does not record its vote."),
        "stays-leader": without_update(Raft, "vote", "role", "A leader stays leader in a later term."),
        "leads-unelected": without(Raft, "is_elected", "A candidate does not wait for a majority of votes."),
        "proposes-unelected": without(Raft, "may_propose", "A node that is not the leader sends entries."),
        "follows-old-leaders": without(Raft, "is_current", "A node accepts entries from an earlier term's leader."),
        "deletes-what-agrees": without(Raft, "lacks", "A late message shortens a follower's log."),
        "acknowledges-unstored": without_update(Raft, "append", "log", "A node acknowledges entries that it drops."),
        "counts-itself-twice": without(Raft, "is_from_another", "A candidate also grants its own request."),
        "stands-in-same-term": without_new_term(Raft),
        "term-not-on-disk": not_durable(Raft, "term"),
        "vote-not-on-disk": not_durable(Raft, "voted_for"),
    },
    starts={
        "rival-entries": (*_lead_and_propose(0, 1), *_lead_and_propose(2, 2)),
        "first-entry": _lead_and_propose(0, 1),
    },
    minimums={"nodes": 1, "terms": 1},
)
