"""The log replication of `RaftLog` (Ongaro, Consensus: Bridging Theory and Practice, 2014, sections 3.5 and 3.6)."""

from __future__ import annotations

from collections.abc import Hashable

from .protocol import action, invariant, replace
from .raft_log_elections import Elections, is_majority_sent
from .raft_log_state import Entries, HasStored, LogEntry, Node, State


class Replication(Elections):
    """The basic Raft algorithm, without membership changes or snapshots."""

    @action("nodes", "commands")
    def propose(self, state: State, number: int, command: Hashable) -> State | None:
        """A leader appends a command to its log."""
        node = state.nodes[number]
        if not self.may_propose(node):
            return None
        return append_as_leader(state, number, command, node.log.members)

    def may_propose(self, node: Node) -> bool:
        return node.role == "leader"

    @action("nodes", "indices")
    def commit(self, state: State, number: int, index: int) -> State | None:
        """A leader commits up to an entry of its own term that a majority has stored (section 3.6.2)."""
        node = state.nodes[number]
        if node.role != "leader" or index <= node.commit:
            return None
        if not self.may_commit(state, node, index):
            return None
        if index > state.committed.length:
            state = replace(state, committed=node.log.up_to(index), committed_in=node.term)
        return state.with_node(number, replace(node, commit=index))

    def may_commit(self, state: State, leader: Node, index: int) -> bool:
        return leader.log.term_at(index) == leader.term and self.is_stored(state, leader, index)

    def is_stored(self, state: State, leader: Node, index: int) -> bool:
        return is_majority_sent([HasStored(member, index, leader.term) for member in leader.log.members], state)

    @action("nodes", LogEntry)
    def append(self, state: State, number: int, entry: LogEntry) -> State | None:
        """A node appends its leader's next entry, if their logs match up to it (section 3.5)."""
        node = state.nodes[number]
        leader_log = state.terms[node.term].log
        if leader_log is None or leader_log.term_at(entry.index) != entry.term or entry not in state.messages:
            return None
        if entry.index != node.log.length + 1 or not node.log.agrees(leader_log, node.log.length):
            return None
        reply = [HasStored(number, entry.index, entry.term)] if self.may_acknowledge(node, entry) else []
        return state.with_node(number, replace(node, role="follower", log=leader_log.up_to(entry.index)), *reply)

    def may_acknowledge(self, node: Node, entry: LogEntry) -> bool:
        return entry.term == node.term

    @action("nodes", "indices")
    def truncate(self, state: State, number: int, index: int) -> State | None:
        """A node deletes an entry that its leader does not have, and all later entries."""
        node = state.nodes[number]
        leader_log = state.terms[node.term].log
        if leader_log is None or not 0 < index <= node.log.length or not self.conflicts(node, leader_log, index):
            return None
        return state.with_node(number, replace(node, role="follower", log=node.log.up_to(index - 1)))

    def conflicts(self, node: Node, leader_log: Entries, index: int) -> bool:
        return not node.log.agrees(leader_log, index)

    @action("nodes", "indices")
    def learn(self, state: State, number: int, index: int) -> State | None:
        """A follower learns that more of its log is committed."""
        node = state.nodes[number]
        if node.role == "leader" or index <= node.commit or not self.is_committed(state, node.log, index):
            return None
        return state.with_node(number, replace(node, commit=index))

    def is_committed(self, state: State, log: Entries, index: int) -> bool:
        return log.agrees(state.committed, index)

    @action("nodes")
    def apply(self, state: State, number: int) -> State | None:
        """A node applies the next committed entry."""
        node = state.nodes[number]
        if node.applied >= node.commit:
            return None
        return state.with_node(number, replace(node, applied=node.applied + 1))

    @invariant
    def leaders_are_complete(self, state: State) -> bool:
        """A leader has every entry that was committed in an earlier term."""
        term, index = state.committed.last
        committed_in = max(term, state.committed_in)  # a subclass with its own `commit` may not record the term
        leaders = (node for node in state.nodes if node.role == "leader" and node.term > committed_in)
        return all(leader.log.term_at(index) == term for leader in leaders)

    @invariant
    def committed_entries_agree(self, state: State) -> bool:
        """Any two nodes agree on the entries that both know to be committed."""
        return all(node.log.agrees(state.committed, node.commit) for node in state.nodes)


def append_as_leader(state: State, number: int, command: Hashable, members: frozenset[int]) -> State:
    """Return the state after a leader appends an entry, stores it and sends it to all nodes."""
    node = state.nodes[number]
    log = node.log.with_entry(node.term, members)
    sent = LogEntry(log.length, node.term, command), HasStored(number, log.length, node.term)
    return state.with_node(number, replace(node, log=log), *sent).with_leader_log(node.term, log)
