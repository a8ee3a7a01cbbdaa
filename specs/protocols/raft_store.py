"""A key-value store on Raft, with its clients (Ongaro, Consensus: Bridging Theory and Practice, 2014, chapter 6).

It refines the atomic key-value object: a write takes effect when it is committed, and a read when a leader executes it. A command
in the log is the number of its client. A client may retry, so a command can appear twice.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Final

from ...histories.values import Value
from . import atomic_store, raft_log_state
from .atomic_store import MODEL, Asking, AtomicStore, call_of, execute_calls
from .mutations import without
from .protocol import action, put, replace
from .raft_log import RaftLog
from .raft_log_starts import COMMITTED, elect
from .raft_log_state import Entries, LogEntry, Node
from .specification import Specification
from .steps import step


class State(raft_log_state.State):
    """The state of Raft, and the clients' operations."""

    clients: tuple[Asking, ...] = ()


class RaftStore(RaftLog):
    """Writes go through the log, and reads do not."""

    def __init__(self, nodes: int = 2, terms: int = 2, entries: int = 1, clients: int = 2) -> None:
        super().__init__(nodes, nodes, terms, entries)
        self.clients, self.abstraction = range(clients), AtomicStore(clients)
        self.readers = [client for client in self.clients if call_of(client).action == "get"]
        self.writers = [client for client in self.clients if client not in self.readers]

    def initial(self) -> State:
        raft = super().initial()
        return State(raft.nodes, raft.committed, clients=self.abstraction.initial().clients)

    def view(self, state: State) -> atomic_store.State:
        """Map to the atomic store: the committed log determines the value and which writes have taken effect."""
        value, results = self.replay_log(state, state.committed, state.committed.length)
        clients = (
            Asking("done", results[client]) if each.phase == "invoked" and client in results else each
            for client, each in enumerate(state.clients)
        )
        return atomic_store.State(value, tuple(clients))

    def replay_log(self, state: State, log: Entries, applied: int) -> tuple[Value, dict[int, Value]]:
        """Return the value after the first `applied` entries of `log`, and the results of those writes."""
        entries = [(index, log.term_at(index) or 0) for index in range(1, applied + 1)]
        writers = [client for each in entries for client in self.writers if LogEntry(*each, client) in state.messages]
        return execute_calls(MODEL.initial(), self.deduplicate(writers))

    def deduplicate(self, writers: Iterable[int]) -> Iterable[int]:
        """Drop duplicate commands (section 6.3)."""
        return dict.fromkeys(writers)

    @action("clients")
    def invoke(self, state: State, client: int) -> State | None:
        """A client sends its request to all nodes."""
        return with_operation(state, client, Asking("invoked")) if state.clients[client].phase == "idle" else None

    @action("nodes", "writers")
    def write(self, state: State, number: int, client: int) -> Hashable:
        """A leader proposes a client's write, however old the request is."""
        return self.propose(state, number, client) if self.is_invoked(state, client) else None

    def is_invoked(self, state: State, client: int) -> bool:
        return state.clients[client].phase != "idle"

    @action("nodes", "writers")
    def acknowledge(self, state: State, number: int, client: int) -> State | None:
        """A node that has applied a write returns the result to the client."""
        node = state.nodes[number]
        if state.clients[client].phase != "invoked":
            return None
        _, results = self.replay_log(state, node.log, self.applied_index(node))
        return with_operation(state, client, Asking("completed", results[client])) if client in results else None

    def applied_index(self, node: Node) -> int:
        return node.applied

    @action("nodes", "readers")
    def read(self, state: State, number: int, client: int) -> State | None:
        """A leader reads its committed state, once it knows that this state is current (section 6.4)."""
        node = state.nodes[number]
        if not self.is_waiting(state, client) or not self.may_read(node):
            return None
        if not self.has_committed(node) or not self.is_confirmed(state, node):
            return None
        value, _ = self.replay_log(state, node.log, self.read_index(node))
        return with_operation(state, client, Asking("done", value))

    def is_waiting(self, state: State, client: int) -> bool:
        return state.clients[client].phase == "invoked"

    def may_read(self, node: Node) -> bool:
        return node.role == "leader"

    def read_index(self, leader: Node) -> int:
        return leader.commit

    def has_committed(self, leader: Node) -> bool:
        """Return whether the leader has committed an entry of its term, and therefore knows all earlier commits."""
        return leader.log.term_at(leader.commit) == leader.term

    def is_confirmed(self, state: State, leader: Node) -> bool:
        """Return whether a majority is in no later term, as a round of heartbeats would confirm."""
        members = leader.log.members
        return 2 * sum(state.nodes[member].term <= leader.term for member in members) > len(members)

    @action("readers")
    def answer(self, state: State, client: int) -> State | None:
        """The result of a read reaches the client."""
        read = state.clients[client]
        return with_operation(state, client, Asking("completed", read.result)) if read.phase == "done" else None


def with_operation(state: State, client: int, operation: Asking) -> State:
    """Return the state with the operation of `client` replaced."""
    return replace(state, clients=put(state.clients, client, operation))


class ReadsTooSoon(RaftStore):
    """A new leader serves reads before it has committed an entry; only --refinement detects this."""

    def has_committed(self, leader: Node) -> bool:  # noqa: ARG002
        return True


class ExecutesRepeats(RaftStore):
    """A duplicate command is executed twice; --refinement detects this with three entries and three clients."""

    def deduplicate(self, writers: Iterable[int]) -> Iterable[int]:
        return writers


class AcknowledgesUncommitted(RaftStore):
    """A node acknowledges a write as soon as it is in its log."""

    def applied_index(self, node: Node) -> int:
        return node.log.length


class ReadsUncommitted(RaftStore):
    """A leader reads its whole log."""

    def read_index(self, leader: Node) -> int:
        return leader.log.length


_DEPOSED: Final = (
    *COMMITTED,
    *elect(1, 2, 2),
    *(step("invoke", 0), step("write", 1, 0)),
    *(step("append", 2, LogEntry(1, 1)), step("append", 2, LogEntry(2, 2, 0)), step("commit", 1, 2), step("invoke", 1)),
)
"""Node 1 has committed a write in term 2, node 0 still leads term 1, and a read has begun."""


SPEC: Final = Specification(
    name="raft-store",
    protocol=RaftStore,
    broken={
        "reads-too-soon": ReadsTooSoon,
        "executes-repeats": ExecutesRepeats,
        "acknowledges-uncommitted": AcknowledgesUncommitted,
        "reads-uncommitted": ReadsUncommitted,
        "reads-unconfirmed": without(RaftStore, "is_confirmed", "A leader reads without a round of heartbeats."),
        "follower-reads": without(RaftStore, "may_read", "A follower serves reads."),
        "writes-unasked": without(RaftStore, "is_invoked", "A leader proposes a write that was not invoked."),
        "reads-unasked": without(RaftStore, "is_waiting", "A leader executes a read that is not pending."),
    },
    starts={"deposed": _DEPOSED},
    minimums={"nodes": 1, "terms": 1},
)
