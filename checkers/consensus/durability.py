"""Durability checkers for Raft and Multi-Paxos traces: acknowledged entries stay on a majority of disks."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, ClassVar, NamedTuple

from ...histories.trace import LIFECYCLE, TRANSPORT, Note
from ...histories.values import identity
from ..grouping import group_by
from ..runs.monitor import SafetyProperty
from ..runs.notes import anomaly_from_notes, number
from ..verdict import Anomaly
from .log_state import KnownLog, LogChange, LogEntry, Members, Quorum, is_same
from .replicas import LogProperty
lazy from .paxos import ballot_of


class _Promise(NamedTuple):
    """The first acknowledgement or commit of an entry, and the configurations in force at that node."""

    note: Note
    in_force: Sequence[Members]


class Durable(LogProperty):
    """Checks that each entry is on a majority of synced disks from its acknowledgement on.

    Disk contents are reconstructed from notes (see `replicas`): appended entries are synced, and entries that are not
    restored after a crash are lost. Each restart or truncation is checked immediately. With sparse notes it counts only
    once the node's step is over, because the step may store the entry again.

    The majority is taken from the configuration in force at the acknowledging node. While that configuration is
    uncommitted, the previous one also counts, because it may have committed the entry. A later configuration counts
    once it is committed, or if the entry was committed with it.
    """

    name = "durable"
    required_notes = ("acknowledged", "appended")
    status: ClassVar[str] = "acknowledged"
    verb: ClassVar[str] = "acknowledges"
    rule: ClassVar[str] = "An acknowledged entry must stay on a majority of disks, even across restarts."

    def _begin(self) -> None:
        super()._begin()
        self._promises: dict[tuple[int, int], _Promise] = {}
        self._committed_members: Members | None = None
        self._loss: tuple[Note, Anomaly] | None = None

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        """Check an entry when it is promised, and again whenever a disk loses entries or the membership changes."""
        if self._loss is not None and (note.node, note.time) != (self._loss[0].node, self._loss[0].time):
            return self.conclude()
        if change.committed_members is not None:
            self._committed_members = change.committed_members
        if change.quorum is not None and note.kind == self.status and (anomaly := self._promise(note, change.quorum)):
            return anomaly
        if change.all_logs is None:
            return None
        cause = note if self._loss is None else self._loss[0]
        if change.committed_members is not None:
            anomaly = self._recheck(cause, change.all_logs, 1, "is not on a majority of the new members")
        else:
            lost_from = 1 if self._loss is not None else change.lost_from or 1
            anomaly = self._recheck(cause, change.all_logs, lost_from, f"{note.node} has lost it")
        self._loss = None if anomaly is None else (cause, anomaly)
        return None if self.sparse else anomaly

    def conclude(self) -> Anomaly | None:
        """Return the loss that the last step did not repair, if any."""
        return None if self._loss is None else self._loss[1]

    def _promise(self, note: Note, quorum: Quorum) -> Anomaly | None:
        self.checked += 1
        index, term = number(note, "index"), number(note, "term")
        promise = _Promise(note, quorum.in_force)
        self._promises.setdefault((index, term), promise)
        in_force = self._now_in_force(promise)
        if any(configuration.has_majority(quorum.holders) for configuration in in_force):
            return None
        copies = _describe_holders(quorum.holders, in_force)
        headline = f"{note.node} {self.verb} index {index} of term {term}; {copies}:"
        notes = dict.fromkeys((*_notes_of(quorum.holders, in_force), note))
        return anomaly_from_notes("too-few-disks", headline, *notes, because=self.rule)

    def _recheck(self, note: Note, logs: Mapping[str, KnownLog], lost_from: int, why: str) -> Anomaly | None:
        """Recheck the promised entries at `lost_from` and above."""
        for (index, term), promise in self._promises.items():
            if index < lost_from:
                continue
            in_force = self._now_in_force(promise)
            for configuration in in_force:
                if configuration.majority_may_hold(logs, index, term):
                    break
            else:
                holders = {node: log.known.get(index) for node, log in logs.items() if log.may_hold(index, term)}
                copies = _describe_holders(holders, in_force)
                headline = f"Index {index} of term {term} was {self.status}, and {why}; {copies}:"
                notes = dict.fromkeys((promise.note, *_notes_of(holders, in_force), note))
                return anomaly_from_notes(f"{self.status}-lost", headline, *notes, because=self.rule)
        return None

    def _now_in_force(self, promise: _Promise) -> Sequence[Members]:
        committed = self._committed_members
        is_superseded = committed is not None and committed.index >= promise.in_force[-1].index
        return [committed] if committed is not None and is_superseded else promise.in_force


class CommittedOnMajority(Durable):
    """Checks that each entry is on a majority of synced disks from its commit on."""

    name = "committed-on-majority"
    required_notes = ("committed", "appended")
    status = "committed"
    verb = "commits"
    rule = "A committed entry must be in the logs of a majority, and stay there across restarts."


def _describe_holders(holders: Mapping[str, LogEntry | None], in_force: Sequence[Members]) -> str:
    members = in_force[-1].members
    return _describe_copies([node for node in members if node in holders], len(members), is_upper_bound=True)


def _describe_copies(holders: Sequence[str], node_count: int, *, is_upper_bound: bool) -> str:
    """Return a clause such as "at most 1 of 3 nodes (n1) has it on disk"."""
    if not holders:
        return f"none of {node_count} nodes has it on disk" if node_count > 1 else "the only node lacks it on disk"
    qualifier, verb = "at most" if is_upper_bound else "only", "has" if len(holders) == 1 else "have"
    return f"{qualifier} {len(holders)} of {node_count} nodes ({', '.join(holders)}) {verb} it on disk"


def _notes_of(holders: Mapping[str, LogEntry | None], in_force: Sequence[Members]) -> list[Note]:
    """Return the notes in which the members reported holding the entry."""
    return [entry.note for node in in_force[-1].members if (entry := holders.get(node)) is not None]


class _Disk:
    """The contents of an acceptor's disk: accepted values by slot, and a snapshot of all slots up to an index.

    After a restart, `recovered` collects the acceptances that the node notes again. Otherwise it is None.
    """

    def __init__(self) -> None:
        self.acceptances: dict[int, Note] = {}
        self.snapshot = 0
        self.recovered: dict[int, Note] | None = None

    def observe(self, note: Note) -> bool:
        """Process a note of this node, and return whether the disk may have lost data."""
        if note.kind in LIFECYCLE:
            self.recovered = {}
        elif note.kind == "accepted":
            _record_acceptance(self.acceptances, note)
            if self.recovered is not None:
                _record_acceptance(self.recovered, note)
        elif self.recovered is not None:
            self.acceptances, self.recovered = self.recovered, None
            self.snapshot = number(note, "snapshot_index") if note.kind == "restored" else 0
            self.observe(note)  # the first note of a node with an empty disk may be that of a snapshot
            return True
        elif note.kind in {"compacted", "installed"}:
            self.snapshot = max(self.snapshot, number(note, "index"))
            for slot in [slot for slot in self.acceptances if slot <= self.snapshot]:
                del self.acceptances[slot]
        return False


def _record_acceptance(acceptances: dict[int, Note], note: Note) -> None:
    """Record an acceptance unless the slot has one with a higher ballot."""
    previous = acceptances.get(number(note, "slot"))
    if previous is None or ballot_of(note) >= ballot_of(previous):
        acceptances[number(note, "slot")] = note


class _Acknowledgement(NamedTuple):
    """The first acknowledgement of a slot, and the values that were on a majority then (None if snapshots were)."""

    note: Note
    durable_values: Collection[Any] | None


class SlotsDurable(SafetyProperty):
    """Checks that the slot of each command is on a majority of disks from its acknowledgement on.

    A disk holds a slot through an acceptance or a snapshot that covers it. The counted acceptances must have the same
    value, which must not change after the acknowledgement. A node that is down or has not yet reported what it restored
    counts as holding what it held before.
    """

    name = "decrees-durable"
    required_notes = ("acknowledged", "accepted")

    def _begin(self) -> None:
        self._disks: dict[str, _Disk] = {node: _Disk() for node in self.nodes}
        self._acknowledged: dict[int, _Acknowledgement] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Check an acknowledgement now, and again whenever a disk may have lost data or has replaced its value."""
        if note.kind in TRANSPORT or (self.nodes and note.node not in self.nodes):  # a client has no disk
            return None
        disk = self._disks.get(note.node) or self._disks.setdefault(note.node, _Disk())
        replaces = note.kind == "accepted" and self._replaces_acknowledged(disk, note)
        has_lost = disk.observe(note)
        if note.kind == "acknowledged" and (anomaly := self._acknowledge(note)):
            return anomaly
        if has_lost:
            return self._recheck(self._acknowledged, note)
        return self._recheck([number(note, "slot")], note) if replaces else None

    def _replaces_acknowledged(self, disk: _Disk, note: Note) -> bool:
        slot = number(note, "slot")
        if slot not in self._acknowledged or slot not in disk.acceptances:
            return False
        return not is_same(disk.acceptances[slot].fact("value"), note.fact("value"))

    def _acknowledge(self, note: Note) -> Anomaly | None:
        self.checked += 1
        slot = number(note, "index")
        values = self._durable_values(slot)
        self._acknowledged.setdefault(slot, _Acknowledgement(note, values))
        return None if values is None or values else self._explain("too-few-disks", slot, None, note)

    def _recheck(self, slots: Iterable[int], note: Note) -> Anomaly | None:
        for slot in slots:
            acknowledgement, acknowledged = self._acknowledged[slot]
            values = self._durable_values(slot)
            if values is not None and not any(acknowledged is None or value in acknowledged for value in values):
                return self._explain("acknowledged-lost", slot, acknowledged, acknowledgement, note)
        return None

    def _acceptances(self, slot: int) -> dict[Any, list[Note]]:
        acceptances = (
            disk.acceptances[slot] for disk in self._disks.values() if slot > disk.snapshot and slot in disk.acceptances
        )
        return group_by(acceptances, lambda note: identity(note.fact("value")))

    def _durable_values(self, slot: int) -> list[Any] | None:
        """Return the values that may be on a majority of the disks, or None if snapshots alone are a majority."""
        needed = len(self._disks) // 2 + 1 - sum(slot <= disk.snapshot for disk in self._disks.values())
        if needed <= 0:
            return None
        return [value for value, notes in self._acceptances(slot).items() if len(notes) >= needed]

    def _explain(self, kind: str, slot: int, values: Collection[Any] | None, *notes: Note) -> Anomaly:
        groups = [group for value, group in self._acceptances(slot).items() if values is None or value in values]
        largest_group = max(groups, key=len, default=[])
        holders = [note.node for note in largest_group]
        holders += [node for node, disk in self._disks.items() if slot <= disk.snapshot]
        copies = _describe_copies(sorted(holders), len(self._disks), is_upper_bound=False)
        headline = f"Slot {slot} was acknowledged; {copies}:"
        rule = "An acknowledged command must stay on a majority of disks, even across restarts."
        return anomaly_from_notes(kind, headline, *largest_group, *notes, because=rule)
