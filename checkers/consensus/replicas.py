"""Reconstruction of all nodes' logs from their notes.

Complete notes are interpreted as follows. `sparse_replica` lists what differs for sparse notes.

- `appended`, `truncated`, `compacted`, `installed`, `term` and `voted` are noted after the sync that makes them
  durable.
- Entries covered by a snapshot still count as held, so `compacted` removes nothing. `installed` gives the node the
  prefix that ends at the snapshot's last entry. Unless the trace shows exactly one such prefix, only its last term is
  known.
- `restored` is the first note of a node that starts with data on its disk. Entries after its last index are lost.
  Earlier entries that were never noted (a crash between sync and note) exist but are unknown.
- A node whose first note after a start is not `restored` has an empty disk.
- A node that is down, or has restarted and noted nothing yet, holds the entries that it noted. Any others cannot count
  toward a quorum, because a node notes an entry before it reports it.

Log indices start at 1.
"""

from __future__ import annotations

from abc import abstractmethod
from bisect import bisect_left
from collections.abc import Callable, Mapping, Sequence
from operator import itemgetter
from typing import Any, ClassVar, Final

from msgspec.structs import replace

from ...histories.trace import LIFECYCLE, TRANSPORT, Note, Trace
from ..runs.notes import number
from ..verdict import Anomaly
from .log_state import UNCHANGED, KnownLog, LogChange, LogEntry, Members, Prefixes, Quorum
from .raft_property import RaftProperty
from .replica import NotedReplica
from .sparse_replica import SparseReplica


class Replicas:
    """The state of all nodes in a trace, updated by passing each note to `observe`.

    If a node has noted no configuration, its members are `nodes` or, if that is empty, all nodes seen so far.
    """

    def __init__(self, nodes: Sequence[str] = ()) -> None:
        self._prefixes = Prefixes()
        self._replicas: dict[str, NotedReplica] = {}
        self._initial_members = Members(0, tuple(nodes)) if nodes else None
        self._committed_members: Members | None = None
        self._highest_commit = 0
        self._first_commits: list[tuple[int, Sequence[Members]]] = []  # each new highest, and its node's configurations
        self._highest_led: int | None = None
        self._promised_terms: dict[int, set[int]] = {}  # for each index that was acknowledged or committed

    def __getitem__(self, node: str) -> NotedReplica:
        replica = self._replicas.get(node)
        if replica is None:
            replica = self._replicas[node] = self._new_replica()
        return replica

    def in_force(self, node: str) -> Sequence[Members]:
        """Return a node's configurations, from the last one known to be committed to the current one."""
        initial_members = self._initial_members or Members(0, tuple(self._replicas))
        return self[node].configurations.in_force() or (initial_members,)

    def observe(self, note: Note) -> LogChange:
        """Process a note, and return its effect on the node's log."""
        kind, replica = note.kind, self._replicas.get(note.node) or self[note.node]
        replaces_promised = kind in {"appended", "installed"} and self._may_replace_promised(replica, note)
        change = self._apply(replica, note)
        if replaces_promised:
            change = replace(change, all_logs=self._all_logs())
        if kind == "leads":
            self._highest_led = max(self._highest_led or 0, number(note, "term"))
        elif replica.leads is not None and kind in LEADER_NOTES and self._is_still_leader(replica.leads, note, change):
            change = replace(change, leads=replica.leads)
        if change.lost_from is not None or kind in COMMIT_NOTES:
            change = self._with_all_logs(replica, change)
        if kind == "committed":
            return self._with_commit(replica, note, change)
        if kind == "acknowledged":
            return self._with_acknowledgement(replica, note, change)
        return change

    def _may_replace_promised(self, replica: NotedReplica, note: Note) -> bool:
        """Return whether the note may put another term where an unknown entry has counted as a copy of a promised one."""
        if note.kind == "installed":  # a snapshot replaces all earlier entries too
            return bool(replica.unknown) or replica.is_open
        index = number(note, "index")
        terms = self._promised_terms.get(index)
        if terms is None or index in replica.log:
            return False
        return any(term != number(note, "term") and replica.may_hold(index, term) for term in terms)

    def _new_replica(self) -> NotedReplica:
        return NotedReplica(self._prefixes)

    def _apply(self, replica: NotedReplica, note: Note) -> LogChange:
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

    def is_complete(self, kind: str) -> bool:  # noqa: ARG002  # for subclasses
        """Return whether the nodes never omit this kind of note."""
        return True

    def _is_still_leader(self, leads: Note, note: Note, change: LogChange) -> bool:
        """Return whether a leader certainly made this change as the leader.

        Without `term` notes it may have been deposed unnoticed, but only a later leader can make it change its log.
        Without `truncated` notes, an entry that it seems to overwrite may have been gone before its election.
        """
        term, lost_term = number(leads, "term"), change.lost[0].term if change.lost else None
        if note.kind == "appended" and lost_term is not None:
            if lost_term == term == number(note, "term"):
                return True
            if not self.is_complete("truncated"):
                return False
        return self.is_complete("term") or term == self._highest_led

    def _with_all_logs(self, replica: NotedReplica, change: LogChange) -> LogChange:
        committed = replica.configurations.last_committed
        if committed is not None and (
            self._committed_members is None or committed.index > self._committed_members.index
        ):
            self._committed_members = committed
        else:
            committed = None
        if committed is None and change.lost_from is None:
            return change
        return replace(change, all_logs=self._all_logs(), committed_members=committed)

    def _with_commit(self, replica: NotedReplica, note: Note, change: LogChange) -> LogChange:
        """Add the latest term of a commit, which is one that has had a leader, and the quorum if the node counted it."""
        index, latest_term = number(note, "index"), self._highest_led
        if replica.term is not None and self.is_complete("term"):
            latest_term = replica.term if latest_term is None else min(replica.term, latest_term)
        is_first, self._highest_commit = index > self._highest_commit, max(self._highest_commit, index)
        if is_first:
            self._first_commits.append((index, self.in_force(note.node)))
        has_counted = is_first or (change.leads is not None and self.is_complete("term"))
        if replica.leads is not None and not self.is_complete("configured"):
            has_counted = True  # even if it was deposed unnoticed, the entry needs a majority of the same members
        entry = replica.log.get(index)
        if entry is None or not has_counted:
            return replace(change, term=latest_term)
        self._promised_terms.setdefault(index, set()).add(entry.term)
        is_old = change.leads is not None and entry.term < number(change.leads, "term")
        logs = self._all_logs() if is_old else {}
        quorum = Quorum(self._holders(index, entry.term), self.in_force(note.node), entry, is_first, logs)
        return replace(change, term=latest_term, quorum=quorum)

    def _with_acknowledgement(self, replica: NotedReplica, note: Note, change: LogChange) -> LogChange:
        index = note.facts[0] if note.facts else None
        if type(index) is not int:
            return change
        term = number(note, "term")
        self._promised_terms.setdefault(index, set()).add(term)
        holders = self._holders(index, term)
        in_force = self.in_force(note.node)
        # A follower that answers may lack the newer configuration with which the leader has committed the entry.
        at = bisect_left(self._first_commits, index, key=itemgetter(0))
        if at < len(self._first_commits):
            in_force = [*in_force, *(each for each in self._first_commits[at][1] if each.index > in_force[-1].index)]
        quorum = Quorum(holders, in_force, replica.log.get(index), is_first=False, logs={})
        return replace(change, quorum=quorum)

    def _holders(self, index: int, term: int) -> dict[str, LogEntry | None]:
        return {node: other.log.get(index) for node, other in self._replicas.items() if other.may_hold(index, term)}

    def _all_logs(self) -> dict[str, KnownLog]:
        return {node: replica.current_log() for node, replica in self._replicas.items()}


class SparseReplicas(Replicas):
    """The state of all nodes with sparse notes. Kinds of note that `RaftNotes` does not have are ignored.

    A kind is complete once any node has recorded it, because `RaftNotes` requires a kind on every path or on none.
    """

    def __init__(self, nodes: Sequence[str] = ()) -> None:
        super().__init__(nodes)
        self._recorded: set[str] = set()
        self._losing_step: tuple[str, int] | None = None

    def observe(self, note: Note) -> LogChange:
        if note.kind not in SPARSE_HANDLERS:
            return UNCHANGED
        self._recorded.add(note.kind)
        change = super().observe(note)
        if change.lost_from is not None:
            self._losing_step = note.node, note.time
        elif self._losing_step == (note.node, note.time):
            change = replace(change, all_logs=self._all_logs())
        return change if self.is_complete("appended") else replace(UNCHANGED, leads=change.leads)

    def _new_replica(self) -> NotedReplica:
        return SparseReplica(self._prefixes)

    def _apply(self, replica: NotedReplica, note: Note) -> LogChange:
        return SPARSE_HANDLERS[note.kind](replica, note) or UNCHANGED

    def is_complete(self, kind: str) -> bool:
        return kind in self._recorded


LEADER_NOTES: Final = frozenset({"appended", "truncated", "installed", "committed"})
"""The kinds of note with which a running node changes its log or its commit index."""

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
    "committed": NotedReplica.commit,
    "compacted": lambda replica, note: replica.compact(number(note, "index")),
}
"""The handler for each kind of note."""

SPARSE_HANDLERS: Final[Mapping[str, Callable[[Any, Note], LogChange | None]]] = {
    **{kind: HANDLERS[kind] for kind in ("voted", "leads", "restored", "configured", "truncated")},
    "appended": SparseReplica.append,
    "installed": SparseReplica.install,
    "committed": SparseReplica.commit,
    "log_terms": SparseReplica.confirm,
    "acknowledged": lambda _replica, _note: None,
    "restart": lambda replica, _: replica.start(),
}


def _new_replicas(nodes: Sequence[str], *, sparse: bool) -> Replicas:
    return SparseReplicas(nodes) if sparse else Replicas(nodes)


class _ChangeCache:
    """A cache of the last trace's log changes, which suffices because checkers run one after another."""

    def __init__(self) -> None:
        self._cached: dict[bool, tuple[Trace, Sequence[tuple[Note, LogChange]]]] = {}

    def __call__(self, trace: Trace, *, sparse: bool) -> Sequence[tuple[Note, LogChange]]:
        """Return each note of the trace with its log change."""
        cached = self._cached.get(sparse)
        if cached is None or cached[0] is not trace:
            observe = _new_replicas(trace.nodes, sparse=sparse).observe
            cached = self._cached[sparse] = trace, [(note, observe(note)) for note in trace]
        return cached[1]


changes_of = _ChangeCache()


class LogProperty(RaftProperty):
    """Base class of safety properties that are checked on log changes. The changes of a trace are computed once.

    Attributes:
        examined_notes: The kinds of note that `examine` gets, or empty for every kind.
    """

    examined_notes: ClassVar[frozenset[str]] = frozenset()

    def _begin(self) -> None:
        self._replicas = _new_replicas(self.nodes, sparse=self.sparse)

    def observe(self, note: Note, /) -> Anomaly | None:
        change, kinds = self._replicas.observe(note), self.examined_notes
        return self.examine(note, change) if not kinds or note.kind in kinds else None

    def watch(self, trace: Trace) -> Anomaly | None:
        """Check every log change in a trace, and return the first violation."""
        examine, kinds = self.examine, self.examined_notes
        for note, change in changes_of(trace, sparse=self.sparse):
            if (not kinds or note.kind in kinds) and (anomaly := examine(note, change)) is not None:
                return anomaly
        return self.conclude()

    @abstractmethod
    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        """Process the next note and its log change, and return the violation that it completes, if any."""
