"""A key-value store on Raft, with its clients (Ongaro, Consensus: Bridging Theory and Practice, 2014, chapter 6).

It refines the key-value object: a write takes effect when it is committed, and a read when a leader looks it up. A command in the log
is the number of its client; a client may ask again, so that it stands there twice.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Final

from ...histories.values import Value
from . import atomic_store, raft_log_state
from .atomic_store import MODEL, Asking, AtomicStore, call_of, executed
from .protocol import action, put, replace
from .raft_log import RaftLog
from .raft_log_state import Entries, LogEntry, Node
from .specification import Specification


class State(raft_log_state.State):
    """Raft, and what clients know."""

    clients: tuple[Asking, ...] = ()


class RaftStore(RaftLog):
    """Writes go through the log, and reads do not."""

    def __init__(self, nodes: int = 2, terms: int = 2, entries: int = 1, clients: int = 2) -> None:
        super().__init__(nodes, nodes, terms, entries)
        self.clients, self.abstraction = range(clients), AtomicStore(clients)
        self.readers = [client for client in self.clients if call_of(client).action == "get"]
        self.writers = [client for client in self.clients if client not in self.readers]

    def initial(self) -> State:
        """Nobody has asked for anything."""
        raft = super().initial()
        return State(raft.nodes, raft.committed, clients=self.abstraction.initial().clients)

    def view(self, state: State) -> atomic_store.State:
        """The key holds what the committed log makes of it, and the writes in that log are done."""
        value, results = self.machine(state, state.committed, state.committed.length)
        clients = (
            Asking("done", results[client]) if each.phase == "invoked" and client in results else each
            for client, each in enumerate(state.clients)
        )
        return atomic_store.State(value, tuple(clients))

    def machine(self, state: State, log: Entries, applied: int) -> tuple[Value, dict[int, Value]]:
        """What the key holds after so many entries of a log, and the results of the writes among them."""
        entries = [(index, log.term_at(index) or 0) for index in range(1, applied + 1)]
        writers = [client for each in entries for client in self.writers if LogEntry(*each, client) in state.messages]
        return executed(MODEL.initial(), self.without_repeats(writers))

    def without_repeats(self, writers: Iterable[int]) -> Iterable[int]:
        """A command that comes again is not executed again (section 6.3)."""
        return dict.fromkeys(writers)

    @action("clients")
    def invoke(self, state: State, client: int) -> State | None:
        """A client asks everybody."""
        return asking(state, client, Asking("invoked")) if state.clients[client].phase == "idle" else None

    @action("nodes", "writers")
    def write(self, state: State, number: int, client: int) -> Hashable:
        """A leader proposes what a client has asked for, however long ago."""
        return None if state.clients[client].phase == "idle" else self.propose(state, number, client)

    @action("nodes", "writers")
    def acknowledge(self, state: State, number: int, client: int) -> State | None:
        """A node that has applied a write tells the client its result."""
        node = state.nodes[number]
        if state.clients[client].phase != "invoked":
            return None
        _, results = self.machine(state, node.log, node.applied)
        return asking(state, client, Asking("completed", results[client])) if client in results else None

    @action("nodes", "readers")
    def read(self, state: State, number: int, client: int) -> State | None:
        """A leader looks up what it knows to be committed, if that is all (section 6.4)."""
        node = state.nodes[number]
        if state.clients[client].phase != "invoked" or node.role != "leader":
            return None
        if not self.has_committed(node) or not self.is_confirmed(state, node):
            return None
        value, _ = self.machine(state, node.log, node.commit)
        return asking(state, client, Asking("done", value))

    def has_committed(self, leader: Node) -> bool:
        """Whether it has committed an entry of its own term, and so knows what earlier leaders have."""
        return leader.log.term_at(leader.commit) == leader.term

    def is_confirmed(self, state: State, leader: Node) -> bool:
        """Whether a majority knows no later term now; the answers to its next heartbeat tell it so."""
        members = leader.log.members
        return 2 * sum(state.nodes[member].term <= leader.term for member in members) > len(members)

    @action("readers")
    def answer(self, state: State, client: int) -> State | None:
        """What was looked up reaches the client."""
        read = state.clients[client]
        return asking(state, client, Asking("completed", read.result)) if read.phase == "done" else None


def asking(state: State, client: int, now: Asking) -> State:
    """The state in which a client has come so far."""
    return replace(state, clients=put(state.clients, client, now))


class ReadsTooSoon(RaftStore):
    """A new leader answers reads before it has committed anything; only --refinement shows it."""

    def has_committed(self, leader: Node) -> bool:  # noqa: ARG002
        """Always."""
        return True


class ExecutesRepeats(RaftStore):
    """A command that stands in the log twice is executed twice; --refinement shows it with three entries and clients."""

    def without_repeats(self, writers: Iterable[int]) -> Iterable[int]:
        """All of them."""
        return writers


SPEC: Final = Specification(
    name="raft-store", protocol=RaftStore, broken={"reads-too-soon": ReadsTooSoon, "executes-repeats": ExecutesRepeats}
)
