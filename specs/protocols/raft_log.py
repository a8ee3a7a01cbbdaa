"""Raft with per-entry replication, snapshots and membership changes (Ongaro, Consensus: Bridging Theory and Practice, 2014).

The steps are as fine-grained as those that an implementation logs. Messages stay in the network forever, and every entry in a
leader's log is available to all nodes. A crashed node is one that takes no step until it restarts.

`raft_log_elections` and `raft_log_replication` cover chapter 3. This module adds membership (chapter 4) and snapshots (chapter 5).
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Final

from .mutations import not_durable, without, without_new_term, without_update
from .protocol import action, replace
from .raft_log_replication import Replication, append_as_leader
from .raft_log_starts import STARTS
from .raft_log_state import Entries, HasStored, LogEntry, Node, State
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
        members = node.log.members
        if not self.may_change(node) or members == {other}:
            return None
        if not self.is_change_committed(node) or not self.may_change_in_term(node):
            return None
        return append_as_leader(state, number, None, members ^ {other})

    def may_change(self, node: Node) -> bool:
        return node.role == "leader"

    def is_change_committed(self, leader: Node) -> bool:
        return leader.log.changes[-1][0] <= leader.commit

    def may_change_in_term(self, leader: Node) -> bool:
        return leader.log.term_at(leader.commit) == leader.term

    @action("nodes", "indices")
    def install(self, state: State, number: int, index: int) -> State | None:
        """A follower installs its leader's snapshot, and keeps any entries that extend it (section 5.1)."""
        node = state.nodes[number]
        leader_log = state.terms[node.term].log
        if node.role == "leader" or index <= node.commit:
            return None
        if leader_log is None or not self.is_snapshot(state, leader_log, index):
            return None
        log = leader_log.up_to(index) if self.lacks(node, leader_log, index) else node.log
        return state.with_node(number, replace(node, role="follower", log=log, commit=index, applied=index))

    def is_snapshot(self, state: State, leader_log: Entries, index: int) -> bool:
        return leader_log.agrees(state.committed, index)

    def lacks(self, node: Node, leader_log: Entries, index: int) -> bool:
        return not node.log.agrees(leader_log, index)

    @action("nodes", "indices")
    def restart(self, state: State, number: int, snapshot: int) -> State | None:
        """A node restarts with its durable state, and optionally a snapshot of committed entries."""
        node = state.nodes[number]
        if not self.has_snapshot(node, snapshot):
            return None
        return state.with_node(number, replace(node, role="follower", commit=snapshot, applied=snapshot))

    def has_snapshot(self, node: Node, snapshot: int) -> bool:
        return snapshot <= node.commit


class VotesForAll(RaftLog):
    """A node votes for every candidate of a term."""

    def is_free_for(self, node: Node, candidate: int) -> bool:  # noqa: ARG002
        return True


class DeletesWhatAgrees(RaftLog):
    """A follower deletes entries that match its leader's."""

    def conflicts(self, node: Node, leader_log: Entries, index: int) -> bool:  # noqa: ARG002
        return node.role == "follower"


class CommitsOldTerms(RaftLog):
    """A leader commits an entry of an earlier term once a majority has it (Raft paper, figure 8)."""

    def may_commit(self, state: State, leader: Node, index: int) -> bool:
        members = [state.nodes[member] for member in leader.log.members]
        replicas = sum(each.term == leader.term and each.log.agrees(leader.log, index) for each in members)
        return 2 * replicas > len(members) or super().may_commit(state, leader, index)


class IgnoresLastTerm(RaftLog):
    """A voter compares only the lengths of the logs."""

    def is_up_to_date(self, last: tuple[int, int], voter_last: tuple[int, int]) -> bool:
        return last[1] >= voter_last[1]


class IgnoresLogLength(RaftLog):
    """A voter compares only the terms of the last entries."""

    def is_up_to_date(self, last: tuple[int, int], voter_last: tuple[int, int]) -> bool:
        return last[0] >= voter_last[0]


class FollowsOldLeaders(RaftLog):
    """A node accepts entries from an earlier term's leader."""

    def append(self, state: State, number: int, entry: LogEntry) -> State | None:
        node = state.nodes[number]
        if entry.term >= node.term or node.role != "follower":
            return super().append(state, number, entry)
        after = super().append(state.with_node(number, replace(node, term=entry.term)), number, entry)
        return after and after.with_node(number, replace(after.nodes[number], term=node.term))


class IgnoresPreviousEntry(RaftLog):
    """A follower appends an entry although the one before it differs from its leader's."""

    def append(self, state: State, number: int, entry: LogEntry) -> State | None:
        node = state.nodes[number]
        if after := super().append(state, number, entry):
            return after
        if (entry.index, entry.term) != (node.log.length + 1, node.term):
            return None
        log = node.log.with_entry(entry.term, node.log.members)
        return state.with_node(number, replace(node, log=log), HasStored(number, entry.index, entry.term))


SPEC: Final = Specification(
    name="raft-log",
    protocol=RaftLog,
    broken={
        "votes-for-all": VotesForAll,
        "deletes-what-agrees": DeletesWhatAgrees,
        "commits-old-terms": CommitsOldTerms,
        "ignores-last-term": IgnoresLastTerm,
        "ignores-log-length": IgnoresLogLength,
        "follows-old-leaders": FollowsOldLeaders,
        "ignores-previous-entry": IgnoresPreviousEntry,
        "forgets-own-vote": without_update(RaftLog, "time_out", "voted_for", "A candidate can also vote for another."),
        "forgets-vote": without_update(RaftLog, "vote", "voted_for", "A node does not record its vote."),
        "stays-leader": without_update(RaftLog, "hear", "role", "A leader stays leader in a later term."),
        "leads-unelected": without(RaftLog, "is_elected", "A candidate does not wait for a majority of votes."),
        "returns-to-old-terms": without(RaftLog, "is_later", "A node adopts any term, and votes in it again."),
        "proposes-unelected": without(RaftLog, "may_propose", "A node that is not the leader sends entries."),
        "commits-alone": without(RaftLog, "is_stored", "A leader commits before a majority has the entry."),
        "acknowledges-old-terms": without(RaftLog, "may_acknowledge", "A node acknowledges to an old leader."),
        "commits-what-it-lacks": without(RaftLog, "is_committed", "A follower commits entries that it lacks."),
        "changes-unelected": without(RaftLog, "may_change", "A node that is not the leader changes members."),
        "overlaps-changes": without(RaftLog, "is_change_committed", "A leader begins a second membership change."),
        "changes-too-soon": without(RaftLog, "may_change_in_term", "A new leader changes members before a commit."),
        "installs-uncommitted": without(RaftLog, "is_snapshot", "A leader's snapshot has uncommitted entries."),
        "install-drops-entries": without(RaftLog, "lacks", "A snapshot deletes the entries that extend it."),
        "install-keeps-log": without_update(RaftLog, "install", "log", "A snapshot leaves a conflicting log."),
        "restores-uncommitted": without(RaftLog, "has_snapshot", "A node's own snapshot has uncommitted entries."),
        "stands-in-same-term": without_new_term(RaftLog),
        "term-not-on-disk": not_durable(RaftLog, "term"),
        "vote-not-on-disk": not_durable(RaftLog, "voted_for"),
        "log-not-on-disk": not_durable(RaftLog, "log"),
    },
    starts=STARTS,
    minimums={"nodes": 1, "founders": 1, "terms": 1},
)
