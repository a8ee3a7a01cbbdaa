"""The leader election of `RaftLog` (Ongaro, Consensus: Bridging Theory and Practice, 2014, section 3.4)."""

from __future__ import annotations

from collections.abc import Hashable, Iterable

from .protocol import action, put, replace
from .raft_election import ElectionSafety, Vote
from .raft_log_state import Node, State, Term


class Elections(ElectionSafety):
    """The actions of `RaftLog` for terms and votes."""

    @action("nodes")
    def time_out(self, state: State, number: int) -> State | None:
        """A current or former member becomes a candidate in the next term and votes for itself."""
        node = state.nodes[number]
        if not any(number in members for _, members in node.log.changes):
            return None
        term = node.term + 1
        existing = state.terms[term] if term < len(state.terms) else Term()
        terms = put(state.terms, term, Term(existing.candidates | {(number, node.log.last)}, existing.log))
        candidate = replace(node, term=term, voted_for=number, role="candidate")
        return replace(state, terms=terms).with_node(number, candidate, Vote(term, number, number))

    @action("nodes", "terms")
    def hear(self, state: State, number: int, term: int) -> State | None:
        """A node learns of a later term and becomes a follower in it (section 3.3)."""
        node = state.nodes[number]
        if not self.is_later(node, term) or term >= len(state.terms):
            return None
        return state.with_node(number, replace(node, term=term, voted_for=None, role="follower"))

    def is_later(self, node: Node, term: int) -> bool:
        return term > node.term

    @action("nodes", "nodes")
    def vote(self, state: State, number: int, candidate: int) -> State | None:
        """A node votes for one candidate per term, if that candidate's log is up to date (section 3.6.1)."""
        node = state.nodes[number]
        last = dict(state.terms[node.term].candidates).get(candidate)
        if not self.is_free_for(node, candidate):
            return None
        if last is None or not self.is_up_to_date(last, node.log.last):
            return None
        return state.with_node(number, replace(node, voted_for=candidate), Vote(node.term, number, candidate))

    def is_free_for(self, node: Node, candidate: int) -> bool:
        return node.voted_for in {None, candidate}

    def is_up_to_date(self, last: tuple[int, int], voter_last: tuple[int, int]) -> bool:
        """Compare two logs by the term of their last entry, and then by their length."""
        return last >= voter_last

    @action("nodes")
    def lead(self, state: State, number: int) -> State | None:
        """A candidate with votes from a majority of its members becomes leader."""
        node = state.nodes[number]
        if node.role != "candidate" or not self.is_elected(state, node, number):
            return None
        return state.with_node(number, replace(node, role="leader")).with_leader_log(node.term, node.log)

    def is_elected(self, state: State, node: Node, number: int) -> bool:
        return is_majority_sent((Vote(node.term, member, number) for member in node.log.members), state)


def is_majority_sent(messages: Iterable[Hashable], state: State) -> bool:
    """Return whether a majority of `messages` was sent."""
    sent = [message in state.messages for message in messages]
    return 2 * sum(sent) > len(sent)
