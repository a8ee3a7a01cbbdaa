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
        if node.role != "leader":
            return None
        return append_as_leader(state, number, command, node.log.members)

    @action("nodes", "indices")
    def commit(self, state: State, number: int, index: int) -> State | None:
        """A leader commits up to an entry of its own term that a majority has stored (section 3.6.2)."""
        node = state.nodes[number]
        if node.role != "leader" or index <= node.commit:
            return None
        if node.log.term_at(index) != node.term:
            return None
        stored = [HasStored(member, index, node.term) for member in node.log.members]
        if not is_majority_sent(stored, state):
            return None
        committed = node.log.up_to(index) if index > state.committed.length else state.committed
        return replace(state, committed=committed).with_node(number, replace(node, commit=index))

    @action("nodes", LogEntry)
    def append(self, state: State, number: int, entry: LogEntry) -> State | None:
        """A node appends its leader's next entry, if their logs match up to it (section 3.5)."""
        node = state.nodes[number]
        leader_log = state.terms[node.term].log
        if leader_log is None or leader_log.term_at(entry.index) != entry.term or entry not in state.messages:
            return None
        if entry.index != node.log.length + 1 or not node.log.agrees(leader_log, node.log.length):
            return None
        reply = [HasStored(number, entry.index, entry.term)] if entry.term == node.term else []
        return state.with_node(number, replace(node, role="follower", log=leader_log.up_to(entry.index)), *reply)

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
        if node.role == "leader" or index <= node.commit or not node.log.agrees(state.committed, index):
            return None
        return state.with_node(number, replace(node, commit=index))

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
        return all(
            node.log.term_at(index) == term for node in state.nodes if node.role == "leader" and node.term > term
        )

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
