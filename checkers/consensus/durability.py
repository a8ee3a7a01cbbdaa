"""Durability checkers for Raft and Multi-Paxos traces: acknowledged entries stay on a majority of disks."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from ...histories.trace import LIFECYCLE, TRANSPORT, Note
from ...histories.values import identity
from ..grouping import group_by
from ..runs.monitor import SafetyProperty
from ..runs.notes import anomaly_from_notes, number
from ..verdict import Anomaly
from .log_state import KnownLog, LogChange, LogEntry, Members, Quorum
from .paxos import ballot_of
from .replicas import LogProperty

RULE: Final = "An acknowledged entry must stay on a majority of disks, even across restarts."


class _Acknowledged(NamedTuple):
    """The first acknowledgement of an entry, and the configurations in force at the acknowledging node."""

    note: Note
    in_force: Sequence[Members]


class Durable(LogProperty):
    """Checks that each entry is on a majority of synced disks from its acknowledgement on.

    Disk contents are reconstructed from notes (see `replicas`): appended entries are synced, and entries that are not
    restored after a crash are lost. A node that is down or has not yet reported what it restored counts as holding any
    entry that it might hold. Each restart or truncation is checked immediately, so no final check is needed.

    The majority is taken from the configuration in force at the acknowledging node. While that configuration is
    uncommitted, the previous one also counts, because it may have committed the entry. A later configuration counts
    once it is committed.
    """

    name = "durable"
    required_notes = ("acknowledged", "appended")

    def _begin(self) -> None:
        super()._begin()
        self._acknowledged: dict[tuple[int, int], _Acknowledged] = {}
        self._committed_members: Members | None = None

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        """Check an acknowledgement now, and again whenever a disk loses entries or the membership changes."""
        if note.kind == "acknowledged" and change.quorum is not None:
            return self._acknowledge(note, change.quorum)
        if change.all_logs is None:
            return None
        self._committed_members = change.committed_members or self._committed_members
        if change.committed_members is not None:
            return self._recheck(note, change.all_logs, 1, "is not on a majority of the new members")
        return self._recheck(note, change.all_logs, change.lost_from or 1, f"{note.node} has lost it")

    def _acknowledge(self, note: Note, quorum: Quorum) -> Anomaly | None:
        self.checked += 1
        index, term = number(note, "index"), number(note, "term")
        self._acknowledged.setdefault((index, term), _Acknowledged(note, quorum.in_force))
        if any(configuration.has_majority(quorum.holders) for configuration in quorum.in_force):
            return None
        copies = _describe_holders(quorum.holders, quorum.in_force)
        headline = f"{note.node} acknowledges index {index} of term {term}; {copies}:"
        return anomaly_from_notes(
            "too-few-disks", headline, *_notes_of(quorum.holders, quorum.in_force), note, because=RULE
        )

    def _recheck(self, note: Note, logs: Mapping[str, KnownLog], lost_from: int, why: str) -> Anomaly | None:
        """Recheck the acknowledged entries at `lost_from` and above."""
        for (index, term), acknowledged in self._acknowledged.items():
            if index < lost_from:
                continue
            in_force = self._now_in_force(acknowledged)
            holders = {node: log.known.get(index) for node, log in logs.items() if log.may_hold(index, term)}
            if not any(configuration.has_majority(holders) for configuration in in_force):
                headline = (
                    f"Index {index} of term {term} was acknowledged, and {why}; {_describe_holders(holders, in_force)}:"
                )
                notes = (acknowledged.note, *_notes_of(holders, in_force), note)
                return anomaly_from_notes("acknowledged-lost", headline, *notes, because=RULE)
        return None

    def _now_in_force(self, acknowledged: _Acknowledged) -> Sequence[Members]:
        committed = self._committed_members
        is_superseded = committed is not None and committed.index >= acknowledged.in_force[-1].index
        return [committed] if committed is not None and is_superseded else acknowledged.in_force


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
        elif note.kind in TRANSPORT:
            return False
        elif note.kind == "accepted":
            _record_acceptance(self.acceptances, note)
            if self.recovered is not None:
                _record_acceptance(self.recovered, note)
        elif self.recovered is not None:
            self.acceptances, self.recovered = self.recovered, None
            self.snapshot = number(note, "snapshot_index") if note.kind == "restored" else 0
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


class SlotsDurable(SafetyProperty):
    """Checks that the slot of each command is on a majority of disks from its acknowledgement on.

    A disk holds a slot through an acceptance or a snapshot that covers it. The counted acceptances must have the same
    value. A node that is down or has not yet reported what it restored counts as holding what it held before.
    """

    name = "decrees-durable"
    required_notes = ("acknowledged", "accepted")

    def _begin(self) -> None:
        self._disks: dict[str, _Disk] = {node: _Disk() for node in self.nodes}
        self._acknowledged: dict[int, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Check an acknowledgement now, and again whenever a disk may have lost data."""
        has_lost = self._disks.setdefault(note.node, _Disk()).observe(note)
        if note.kind == "acknowledged":
            self.checked += 1
            slot = number(note, "index")
            self._acknowledged.setdefault(slot, note)
            return None if self._is_durable(slot) else self._explain("too-few-disks", slot, note)
        if has_lost:
            lost = next((slot for slot in self._acknowledged if not self._is_durable(slot)), None)
            return None if lost is None else self._explain("acknowledged-lost", lost, self._acknowledged[lost], note)
        return None

    def _acceptances(self, slot: int) -> dict[Any, list[Note]]:
        acceptances = (
            disk.acceptances[slot] for disk in self._disks.values() if slot > disk.snapshot and slot in disk.acceptances
        )
        return group_by(acceptances, lambda note: identity(note.fact("value")))

    def _is_durable(self, slot: int) -> bool:
        covered = sum(slot <= disk.snapshot for disk in self._disks.values())
        largest_group = max(map(len, self._acceptances(slot).values()), default=0)
        return 2 * (covered + largest_group) > len(self._disks)

    def _explain(self, kind: str, slot: int, *notes: Note) -> Anomaly:
        largest_group = max(self._acceptances(slot).values(), key=len, default=[])
        holders = [note.node for note in largest_group]
        holders += [node for node, disk in self._disks.items() if slot <= disk.snapshot]
        copies = _describe_copies(sorted(holders), len(self._disks), is_upper_bound=False)
        headline = f"Slot {slot} was acknowledged; {copies}:"
        rule = "An acknowledged command must stay on a majority of disks, even across restarts."
        return anomaly_from_notes(kind, headline, *largest_group, *notes, because=rule)
