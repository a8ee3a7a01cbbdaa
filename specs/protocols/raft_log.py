"""Raft entry by entry, with commitment, snapshots and changes of members (Ongaro, Consensus: Bridging Theory and Practice, 2014).

Its steps are as small as those that a program logs. No message is ever taken off the network, and whatever a leader has in its log is
on the way to everybody. A node that is down is one that does nothing until it restarts.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import Final

from .protocol import action, invariant, put, replace
from .raft_election import Vote
from .raft_log_state import Entries, HasStored, LogEntry, Node, State, Term
from .specification import Specification


class RaftLog:
    """The first nodes are the founders; a leader lets one node join or leave at a time."""

    def __init__(self, nodes: int = 2, founders: int = 3, terms: int = 2, entries: int = 1) -> None:
        self.nodes, self.terms, self.indices = range(nodes), range(terms + 1), range(entries + 1)
        self.founders = frozenset(self.nodes[:founders])
        self.commands: Sequence[Hashable] = (None,)

    def initial(self) -> State:
        """All follow nobody in term 0, and have an empty log."""
        empty = Entries(changes=((0, self.founders),))
        return State(nodes=(Node(empty),) * len(self.nodes), committed=empty)

    def within(self, state: State) -> bool:
        """No node is in a later term, or has more entries."""
        return all(node.term in self.terms and node.log.length in self.indices for node in state.nodes)

    def outline(self, state: State) -> Hashable:
        """Which kinds of node there are: by role, vote and membership, and how term and log stand to the latest."""
        latest, committed = len(state.terms) - 1, state.committed
        return frozenset(
            (
                node.role,
                node.voted_for is None,
                min(latest - node.term, 2),
                number in node.log.members,
                node.log.changes[-1][0] > committed.length,
                node.log.agrees(committed, committed.length),
                node.log.agrees(committed, node.log.length),
            )
            for number, node in enumerate(state.nodes)
        )

    # --- elections

    @action("nodes")
    def time_out(self, state: State, number: int) -> State | None:
        """A node that is or was a member becomes a candidate in the next term, and votes for itself."""
        node = state.nodes[number]
        if not any(number in members for _, members in node.log.changes):
            return None
        term = node.term + 1
        begun = state.terms[term] if term < len(state.terms) else Term()
        terms = put(state.terms, term, Term(begun.candidates | {(number, node.log.last)}, begun.log))
        candidate = replace(node, term=term, voted_for=number, role="candidate")
        return replace(state, terms=terms).having(number, candidate, Vote(term, number, number))

    @action("nodes", "terms")
    def hear(self, state: State, number: int, term: int) -> State | None:
        """Whoever hears of a later term is in it, and follows nobody yet (section 3.3)."""
        node = state.nodes[number]
        if not node.term < term < len(state.terms):
            return None
        return state.having(number, replace(node, term=term, voted_for=None, role="follower"))

    @action("nodes", "nodes")
    def vote(self, state: State, number: int, candidate: int) -> State | None:
        """A node votes for one candidate of its term, and only if that has all that may be committed (section 3.6.1)."""
        node = state.nodes[number]
        last = dict(state.terms[node.term].candidates).get(candidate)
        if not self.is_free_for(node, candidate):
            return None
        if last is None or last < node.log.last:
            return None
        return state.having(number, replace(node, voted_for=candidate), Vote(node.term, number, candidate))

    def is_free_for(self, node: Node, candidate: int) -> bool:
        """Whether it has voted for nobody else in its term."""
        return node.voted_for in {None, candidate}

    @action("nodes")
    def lead(self, state: State, number: int) -> State | None:
        """A candidate with the votes of a majority of its members leads."""
        node = state.nodes[number]
        votes = (Vote(node.term, member, number) for member in node.log.members)
        if node.role != "candidate" or not are_most_sent(votes, state):
            return None
        return state.having(number, replace(node, role="leader")).led(node.term, node.log)

    # --- a leader

    @action("nodes", "commands")
    def propose(self, state: State, number: int, command: Hashable) -> State | None:
        """A leader puts a command at the end of its log."""
        node = state.nodes[number]
        if node.role != "leader":
            return None
        return proposed(state, number, command, node.log.members)

    @action("nodes", "nodes")
    def change(self, state: State, number: int, other: int) -> State | None:
        """A leader lets a node join or leave, once an entry of its term and the last change are committed (section 4.1)."""
        node = state.nodes[number]
        last_change, members = node.log.changes[-1]
        if node.role != "leader" or members == {other}:
            return None
        if last_change > node.commit or node.log.term_at(node.commit) != node.term:
            return None
        return proposed(state, number, None, members ^ {other})

    @action("nodes", "indices")
    def commit(self, state: State, number: int, index: int) -> State | None:
        """A leader commits an entry of its own term that a majority has stored, and with it all before (section 3.6.2)."""
        node = state.nodes[number]
        if node.role != "leader" or index <= node.commit:
            return None
        if node.log.term_at(index) != node.term:
            return None
        stored = [HasStored(member, index, node.term) for member in node.log.members]
        if not are_most_sent(stored, state):
            return None
        committed = node.log.up_to(index) if index > state.committed.length else state.committed
        return replace(state, committed=committed).having(number, replace(node, commit=index))

    # --- a follower

    @action("nodes", LogEntry)
    def append(self, state: State, number: int, entry: LogEntry) -> State | None:
        """A node takes the next entry from the leader of its term, if their logs agree so far (section 3.5)."""
        node = state.nodes[number]
        of_leader = state.terms[node.term].log
        if of_leader is None or of_leader.term_at(entry.index) != entry.term or entry not in state.messages:
            return None
        if entry.index != node.log.length + 1 or not node.log.agrees(of_leader, node.log.length):
            return None
        answer = [HasStored(number, entry.index, entry.term)] if entry.term == node.term else []
        return state.having(number, replace(node, role="follower", log=of_leader.up_to(entry.index)), *answer)

    @action("nodes", "indices")
    def truncate(self, state: State, number: int, index: int) -> State | None:
        """A node deletes an entry that the leader of its term does not have, and all that follow it."""
        node = state.nodes[number]
        of_leader = state.terms[node.term].log
        if of_leader is None or not 0 < index <= node.log.length or not self.conflicts(node, of_leader, index):
            return None
        return state.having(number, replace(node, role="follower", log=node.log.up_to(index - 1)))

    def conflicts(self, node: Node, of_leader: Entries, index: int) -> bool:
        """Whether the leader has another entry there, or none."""
        return not node.log.agrees(of_leader, index)

    @action("nodes", "indices")
    def learn(self, state: State, number: int, index: int) -> State | None:
        """A follower learns that more of its log is committed."""
        node = state.nodes[number]
        if node.role == "leader" or index <= node.commit or not node.log.agrees(state.committed, index):
            return None
        return state.having(number, replace(node, commit=index))

    @action("nodes", "indices")
    def install(self, state: State, number: int, index: int) -> State | None:
        """A follower takes a snapshot from its leader, and keeps the entries that go on from it (section 5.1)."""
        node = state.nodes[number]
        of_leader = state.terms[node.term].log
        if node.role == "leader" or index <= node.commit:
            return None
        if of_leader is None or not of_leader.agrees(state.committed, index):
            return None
        log = node.log if node.log.agrees(of_leader, index) else of_leader.up_to(index)
        return state.having(number, replace(node, role="follower", log=log, commit=index, applied=index))

    # --- everybody

    @action("nodes")
    def apply(self, state: State, number: int) -> State | None:
        """A node hands the next committed entry to its state machine."""
        node = state.nodes[number]
        if node.applied >= node.commit:
            return None
        return state.having(number, replace(node, applied=node.applied + 1))

    @action("nodes", "indices")
    def restart(self, state: State, number: int, snapshot: int) -> State | None:
        """A node comes back with what is on its disk, where a snapshot may stand for what it knew to be committed."""
        node = state.nodes[number]
        if snapshot > node.commit:
            return None
        return state.having(number, replace(node, role="follower", commit=snapshot, applied=snapshot))

    @invariant
    def one_leader_in_a_term(self, state: State) -> bool:
        """A term has one leader at most."""
        terms = [node.term for node in state.nodes if node.role == "leader"]
        return len(terms) == len(set(terms))

    @invariant
    def leaders_are_complete(self, state: State) -> bool:
        """A leader has all that was committed in earlier terms."""
        term, index = state.committed.last
        return all(
            node.log.term_at(index) == term for node in state.nodes if node.role == "leader" and node.term > term
        )

    @invariant
    def committed_entries_agree(self, state: State) -> bool:
        """What two nodes know to be committed is the same, as far as both know it."""
        return all(node.log.agrees(state.committed, node.commit) for node in state.nodes)


def are_most_sent(messages: Iterable[Hashable], state: State) -> bool:
    """Whether more than half of these were sent."""
    sent = [message in state.messages for message in messages]
    return 2 * sum(sent) > len(sent)


def proposed(state: State, number: int, command: Hashable, members: frozenset[int]) -> State:
    """The state in which a leader has one more entry, and has told everybody, itself included."""
    node = state.nodes[number]
    log = node.log.longer(node.term, members)
    said = LogEntry(log.length, node.term, command), HasStored(number, log.length, node.term)
    return state.having(number, replace(node, log=log), *said).led(node.term, log)


class VotesForAll(RaftLog):
    """A node votes for every candidate of a term."""

    def is_free_for(self, node: Node, candidate: int) -> bool:  # noqa: ARG002
        """Always."""
        return True


class DeletesWhatAgrees(RaftLog):
    """A follower deletes entries that its leader has, too."""

    def conflicts(self, node: Node, of_leader: Entries, index: int) -> bool:  # noqa: ARG002
        """Whether it follows."""
        return node.role == "follower"


SPEC: Final = Specification(
    name="raft-log", protocol=RaftLog, broken={"votes-for-all": VotesForAll, "deletes-what-agrees": DeletesWhatAgrees}
)
