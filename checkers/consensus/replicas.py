"""Reconstruction of all nodes' logs from their notes.

The notes are interpreted as follows:

- `appended`, `truncated`, `compacted`, `installed`, `term` and `voted` are noted after the sync that makes them
  durable.
- Entries covered by a snapshot still count as held, so `compacted` removes nothing. `installed` gives the node the
  prefix that ends at the snapshot's last entry. That prefix is unknown unless the trace shows exactly one such prefix.
- `restored` is the first note of a node that starts with data on its disk. Entries after its last index are lost.
  Earlier entries that were never noted (a crash between sync and note) exist but are unknown.
- A node whose first note after a start is not `restored` has an empty disk.
- A node that is down, or has restarted and noted nothing yet, still holds its previous entries.

Log indices start at 1.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from msgspec.structs import replace

from ...histories.trace import LIFECYCLE, TRANSPORT, Note, Trace
from ..runs.monitor import SafetyProperty
from ..runs.notes import number
from ..verdict import Anomaly
from .log_state import UNCHANGED, LogChange, Members, Prefixes, Quorum
from .replica import NotedReplica


class Replicas:
    """The state of all nodes in a trace, updated by passing each note to `observe`.

    If a node has noted no configuration, its members are `nodes` or, if that is empty, all nodes seen so far.
    """

    def __init__(self, nodes: Sequence[str] = ()) -> None:
        self._prefixes = Prefixes()
        self._replicas: dict[str, NotedReplica] = {}
        self._initial_members = Members(0, tuple(nodes)) if nodes else None
        self._committed_members: Members | None = None

    def __getitem__(self, node: str) -> NotedReplica:
        replica = self._replicas.get(node)
        if replica is None:
            replica = self._replicas[node] = NotedReplica(self._prefixes)
        return replica

    def in_force(self, node: str) -> Sequence[Members]:
        """Return a node's configurations, from the last one known to be committed to the current one."""
        initial_members = self._initial_members or Members(0, tuple(self._replicas))
        return self[node].configurations.in_force() or (initial_members,)

    def observe(self, note: Note) -> LogChange:
        """Process a note, and return its effect on the node's log."""
        change = self._apply(note)
        if change.lost_from is not None or note.kind in COMMIT_NOTES:
            change = self._with_all_logs(note, change)
        if note.kind in QUORUM_NOTES:
            change = self._with_quorum(note, change)
        return change

    def _apply(self, note: Note) -> LogChange:
        replica = self._replicas.get(note.node) or self[note.node]
        handler = HANDLERS.get(note.kind)
        if not replica.is_silent and handler is not None:
            return handler(replica, note)
        if note.kind in LIFECYCLE:
            replica.is_silent = replica.is_silent or note.kind == "crash" or bool(replica.last_index)
            replica.start()
        if not replica.is_silent or note.kind in LIFECYCLE or note.kind in TRANSPORT:
            return UNCHANGED
        recovery = _recover(replica, note)
        change = UNCHANGED if handler is None else handler(replica, note)
        return replace(change, lost=recovery.lost, lost_from=recovery.lost_from)

    def _with_all_logs(self, note: Note, change: LogChange) -> LogChange:
        committed = self[note.node].configurations.last_committed
        if committed is not None and (
            self._committed_members is None or committed.index > self._committed_members.index
        ):
            self._committed_members = committed
        else:
            committed = None
        if committed is None and change.lost_from is None:
            return change
        all_logs = {node: replica.current_log() for node, replica in self._replicas.items()}
        return replace(change, all_logs=all_logs, committed_members=committed)

    def _with_quorum(self, note: Note, change: LogChange) -> LogChange:
        index, replica = note.facts[0], self[note.node]
        if type(index) is not int:
            return change
        entry = replica.log.get(index)
        if note.kind == "acknowledged":
            term = number(note, "term")
        elif entry is not None and replica.leads is not None:
            term = entry.term
        else:
            return change
        replicas = self._replicas.items()
        holders = {node: other.log.get(index) for node, other in replicas if other.may_hold(index, term)}
        return replace(change, quorum=Quorum(holders, self.in_force(note.node), entry, replica.leads))


QUORUM_NOTES: Final = frozenset({"acknowledged", "committed"})
"""The kinds of note that require a majority to hold an entry."""

COMMIT_NOTES: Final = frozenset({"committed", "compacted", "installed", "restored", "configured"})
"""The kinds of note that can show a configuration to be committed."""


def _recover(replica: NotedReplica, note: Note) -> LogChange:
    """Process a node's first note after a crash, which shows what survived on its disk."""
    replica.is_silent = False
    is_restored = note.kind == "restored"
    survived = (number(note, "last_index"), number(note, "snapshot_index")) if is_restored else (0, 0)
    return replace(replica.restore(*survived), lost_from=max(survived) + 1)


def _term(replica: NotedReplica, note: Note) -> LogChange:
    replica.enter_term(number(note, "term"))
    return UNCHANGED


def _restored(replica: NotedReplica, note: Note) -> LogChange:
    replica.enter_term(number(note, "term"))
    return replica.restore(number(note, "last_index"), number(note, "snapshot_index"))


def _configured(replica: NotedReplica, note: Note) -> LogChange:
    replica.configurations.configure(note)
    return UNCHANGED


HANDLERS: Final[Mapping[str, Callable[[NotedReplica, Note], LogChange]]] = {
    "term": _term,
    "voted": _term,
    "leads": NotedReplica.lead,
    "restored": _restored,
    "configured": _configured,
    "appended": NotedReplica.append,
    "installed": NotedReplica.install,
    "truncated": lambda replica, note: replica.truncate(number(note, "first_index")),
    "committed": lambda replica, note: replica.commit(number(note, "index")),
    "compacted": lambda replica, note: replica.compact(number(note, "index")),
}
"""The handler for each kind of note."""


class _ChangeCache:
    """A one-entry cache of a trace's log changes, which suffices because checkers run one after another."""

    def __init__(self) -> None:
        self._cached: tuple[Trace, Sequence[LogChange]] = (Trace(), ())

    def __call__(self, trace: Trace) -> Sequence[LogChange]:
        """Return the log change of each note in the trace."""
        cached_trace, changes = self._cached
        if cached_trace is not trace:
            observe = Replicas(trace.nodes).observe
            changes = [observe(note) for note in trace]
            self._cached = trace, changes
        return changes


changes_of = _ChangeCache()


class LogProperty(SafetyProperty):
    """Base class of safety properties that are checked on log changes."""

    def _begin(self) -> None:
        self._replicas = Replicas(self.nodes)

    def observe(self, note: Note, /) -> Anomaly | None:
        return self.examine(note, self._replicas.observe(note))

    def watch(self, trace: Trace) -> Anomaly | None:
        """Check every log change in a trace, and return the first violation."""
        examine = self.examine
        for note, change in zip(trace, changes_of(trace), strict=True):
            anomaly = examine(note, change)
            if anomaly is not None:
                return anomaly
        return self.conclude()

    @abstractmethod
    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        """Process the next note and its log change, and return the violation that it completes, if any."""
