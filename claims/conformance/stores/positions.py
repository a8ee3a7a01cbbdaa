"""Checkers for the notes of a primary-backup store: `leads`, `holds`, `persisted` and `confirmed`."""

from __future__ import annotations

from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import anomaly_from_notes, number
from ....checkers.verdict import Anomaly, Verdict, conclude
from ....histories.evidence import Evidence
from ....histories.trace import Note
from ....histories.values import same
from .timing import settings_of
from .versions import describe_copies


class OnePrimaryPerEpoch(SafetyProperty):
    """No two nodes are the primary of the same epoch."""

    name = "one-primary-per-epoch"
    required_notes = ("leads",)
    observed_notes = frozenset({"leads"})

    def _begin(self) -> None:
        self._first: dict[int, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare the node with the first primary of the epoch."""
        epoch = number(note, "term")
        first = self._first.setdefault(epoch, note)
        self.checked += len(self._first) > 1 or len(self.nodes) < 3  # fewer nodes may be unable to fail over
        if first.node == note.node:
            return None
        headline = f"{first.node} and {note.node} are both the primary of epoch {epoch}:"
        return anomaly_from_notes("two-primaries", headline, first, note, because="An epoch has at most one primary.")


class SameDataAtSamePosition(SafetyProperty):
    """Nodes that are at the same position of the primary's sequence have the same data.

    A backup that skips, repeats or reorders a write violates this. The notes of a node are forgotten when it crashes,
    because a primary may reuse a position that it has neither synced nor sent.
    """

    name = "same-data-at-same-position"
    required_notes = ("holds",)
    observed_notes = frozenset({"holds", "crash"})

    def _begin(self) -> None:
        self._by_node: dict[str, dict[tuple[int, int], Note]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare the data with that of the other nodes at this position."""
        if note.kind == "crash":
            self._by_node.pop(note.node, None)
            return None
        position = number(note, "epoch"), number(note, "sequence")
        self.checked += len(self.nodes) == 1
        for node, notes in self._by_node.items():
            if node != note.node and (other := notes.get(position)):
                self.checked += bool(note.fact("data"))
                if not same(other.fact("data"), note.fact("data")):
                    headline = f"{node} and {note.node} have different data after the same write:"
                    rule = "Every node must apply the primary's writes in order, each exactly once."
                    return anomaly_from_notes("different-data", headline, other, note, because=rule)
        self._by_node.setdefault(note.node, {})[position] = note
        return None


class PositionsAdvance(SafetyProperty):
    """A running node never goes back in the primary's sequence, except to roll back for the primary of a newer epoch."""

    name = "positions-advance"
    required_notes = ("holds",)
    observed_notes = frozenset({"holds", "leads", "crash"})

    def _begin(self) -> None:
        self._last: dict[str, Note] = {}
        self._epoch = 0

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare the position with the node's previous one."""
        if note.kind == "crash":
            self._last.pop(note.node, None)
            return None
        epoch = number(note, "term" if note.kind == "leads" else "epoch")
        self._epoch = max(self._epoch, epoch)
        if note.kind == "leads":
            return None
        previous, self._last[note.node] = self._last.get(note.node), note
        if previous is None or not number(previous, "epoch") == epoch == self._epoch:
            return None
        self.checked += 1
        if number(note, "sequence") >= number(previous, "sequence"):
            return None
        headline = f"{note.node} went back to an earlier write of the same primary:"
        return anomaly_from_notes("goes-back", headline, previous, note, because="A node must ignore outdated updates.")


class PersistedSurvives(SafetyProperty):
    """What a node has persisted stays on its disk, as long as there has been no failover that could roll it back.

    A new epoch is a failover unless the primary of the previous one begins it, without having crashed in between.
    """

    name = "persisted-survives"
    required_notes = ("persisted",)
    observed_notes = frozenset({"persisted", "leads", "crash"})

    def _begin(self) -> None:
        self._last: dict[str, Note] = {}
        self._epoch: int | None = None
        self._primary = ""
        self._may_roll_back = False

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare the persisted position with the node's previous one."""
        if note.kind == "crash":
            self._primary = "" if note.node == self._primary else self._primary
            return None
        if note.kind == "leads":
            epoch = number(note, "term")
            has_begun = self._epoch is not None or any(number(each, "sequence") for each in self._last.values())
            self._may_roll_back |= has_begun and epoch != self._epoch and note.node != self._primary
            self._epoch, self._primary = epoch, note.node
            return None
        previous, self._last[note.node] = self._last.get(note.node), note
        if previous is None or self._may_roll_back:
            return None
        self.checked += 1
        if number(note, "sequence") >= number(previous, "sequence"):
            return None
        headline = f"{note.node} lost writes that it had persisted:"
        rule = "A persisted write must be synced, and only a new primary may roll it back."
        return anomaly_from_notes("persisted-lost", headline, previous, note, because=rule)


def check_copies(evidence: Evidence) -> Verdict:
    """Check that `copies` nodes, or all nodes of a smaller cluster, have persisted a write when it is confirmed.

    A node that has restarted counts as a copy until its next `persisted` note, because a crash can lose the note of a
    finished sync.
    """
    needed = min(settings_of(evidence)["copies"], len(evidence.trace.nodes))
    persisted: dict[str, int] = {}
    unknown: set[str] = set()
    checked = 0
    for note in evidence.trace.of_kind("persisted", "confirmed", "restart"):
        if note.kind == "restart":
            unknown.add(note.node)
            continue
        sequence = number(note, "sequence")
        if note.kind == "persisted":
            unknown.discard(note.node)
            persisted[note.node] = max(sequence, persisted.get(note.node, 0))
            continue
        checked += 1
        copies = unknown.union(node for node, reached in persisted.items() if reached >= sequence)
        if len(copies) < needed:
            headline = f"{note.node} acknowledged write {sequence} when {describe_copies(copies)} had persisted it:"
            rule = f"The setting `copies` requires {needed}."
            return conclude(anomaly_from_notes("too-few-copies", headline, note, because=rule), checker="copies")
    return conclude(vacuous="" if checked else "no write was acknowledged", checker="copies", operations=checked)
