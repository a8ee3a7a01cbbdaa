"""Raft with per-entry replication, snapshots and membership changes (Ongaro, Consensus: Bridging Theory and Practice, 2014).

The steps are as fine-grained as those that an implementation logs. Messages stay in the network forever, and every entry in a
leader's log is available to all nodes. A crashed node is one that takes no step until it restarts.

`raft_log_elections` and `raft_log_replication` cover chapter 3. This module adds membership (chapter 4) and snapshots (chapter 5).
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Final

from .protocol import action, replace
from .raft_log_replication import Replication, append_as_leader
from .raft_log_state import Entries, Node, State
from .specification import Specification


class RaftLog(Replication):
    """The first `founders` nodes form the initial cluster, and a leader adds or removes one node at a time."""

    def __init__(self, nodes: int = 2, founders: int = 3, terms: int = 2, entries: int = 1) -> None:
        self.nodes, self.terms, self.indices = range(nodes), range(terms + 1), range(entries + 1)
        self.founders = frozenset(self.nodes[:founders])
        self.commands: Sequence[Hashable] = (None,)

    def initial(self) -> State:
        empty = Entries(changes=((0, self.founders),))
        return State(nodes=(Node(empty),) * len(self.nodes), committed=empty)

    def within(self, state: State) -> bool:
        """Bound the terms and the log lengths."""
        return all(node.term in self.terms and node.log.length in self.indices for node in state.nodes)

    def outline(self, state: State) -> Hashable:
        """Classify the nodes by role, vote, membership and the lag of their term and log, and count the latest candidates."""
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
        """A leader adds or removes a node, once the last change and an entry of its term are committed (section 4.1)."""
        node = state.nodes[number]
        last_change, members = node.log.changes[-1]
        if node.role != "leader" or members == {other}:
            return None
        if last_change > node.commit or node.log.term_at(node.commit) != node.term:
            return None
        return append_as_leader(state, number, None, members ^ {other})

    @action("nodes", "indices")
    def install(self, state: State, number: int, index: int) -> State | None:
        """A follower installs its leader's snapshot, and keeps any entries that extend it (section 5.1)."""
        node = state.nodes[number]
        leader_log = state.terms[node.term].log
        if node.role == "leader" or index <= node.commit:
            return None
        if leader_log is None or not leader_log.agrees(state.committed, index):
            return None
        log = node.log if node.log.agrees(leader_log, index) else leader_log.up_to(index)
        return state.with_node(number, replace(node, role="follower", log=log, commit=index, applied=index))

    @action("nodes", "indices")
    def restart(self, state: State, number: int, snapshot: int) -> State | None:
        """A node restarts with its durable state, and optionally a snapshot of committed entries."""
        node = state.nodes[number]
        if snapshot > node.commit:
            return None
        return state.with_node(number, replace(node, role="follower", commit=snapshot, applied=snapshot))


class VotesForAll(RaftLog):
    """A node votes for every candidate of a term."""

    def is_free_for(self, node: Node, candidate: int) -> bool:  # noqa: ARG002
        return True


class DeletesWhatAgrees(RaftLog):
    """A follower deletes entries that match its leader's."""

    def conflicts(self, node: Node, leader_log: Entries, index: int) -> bool:  # noqa: ARG002
        return node.role == "follower"


SPEC: Final = Specification(
    name="raft-log",
    protocol=RaftLog,
    broken={"votes-for-all": VotesForAll, "deletes-what-agrees": DeletesWhatAgrees},
    minimums={"nodes": 1, "founders": 1, "terms": 1},
)
