"""Raft entry by entry, with commitment, snapshots and changes of members (Ongaro, Consensus: Bridging Theory and Practice, 2014).

Its steps are as small as those that a program logs. No message is ever taken off the network, and whatever a leader has in its log is
on the way to everybody. A node that is down is one that does nothing until it restarts.

Chapter 3 is in `raft_log_elections` and `raft_log_replication`; here are the members of chapter 4 and the snapshots of chapter 5.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Final

from .protocol import action, replace
from .raft_log_replication import Replication, proposed
from .raft_log_state import Entries, Node, State
from .specification import Specification


class RaftLog(Replication):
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
        """Which kinds of node there are: by role, vote and membership, and how term and log stand to the latest; and its rivals."""
        latest, committed = len(state.terms) - 1, state.committed
        kinds = frozenset(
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
        return kinds, min(len(state.terms[latest].candidates), 2)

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

    @action("nodes", "indices")
    def restart(self, state: State, number: int, snapshot: int) -> State | None:
        """A node comes back with what is on its disk, where a snapshot may stand for what it knew to be committed."""
        node = state.nodes[number]
        if snapshot > node.commit:
            return None
        return state.having(number, replace(node, role="follower", commit=snapshot, applied=snapshot))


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
