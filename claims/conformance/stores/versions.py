"""Checkers for the notes about versions of keys: `versioned` in a linearizable store, `stored` in a quorum store."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from ....checkers.runs.monitor import SafetyProperty
from ....checkers.verdict import Anomaly, Verdict, conclude
from ....histories.event import Operation
from ....histories.evidence import Evidence
from ....histories.trace import Note
from ....histories.values import Value, identity, same, to_json
from .operations import Writes, call, successful
from .timing import settings_of
lazy from ....checkers.grouping import group_by
lazy from ....checkers.runs.notes import anomaly_from_notes, malformed_note, quote
lazy from ...cited_operations import anomaly_from_operations

VERSION_HINT: Final = "Use numbers, strings or tuples of them as versions, with the same shape in all notes"


def is_older(version: Any, other: Any, note: Note) -> bool:
    """Return whether `version` is less than `other`. A version of None stands for a key that was never written.

    Raises:
        MalformedHistory: The versions cannot be compared. `note` has one of them.
    """
    if version is None or other is None:
        return other is not None
    try:
        return bool(version < other)
    except TypeError:
        problem = f"cannot be ordered: {to_json(version)} and {to_json(other)}"
        raise malformed_note(note, "version", problem, VERSION_HINT) from None


def versions_in(note: Note) -> Iterable[tuple[Value, Value]]:
    """Return the keys of a note with their versions.

    Raises:
        MalformedHistory: A `recovered` note does not have a mapping.
    """
    if note.kind != "recovered":
        return ((note.fact("key"), note.fact("version")),)
    versions = note.fact("versions")
    if not isinstance(versions, Mapping):
        raise malformed_note(note, "versions", "are not a mapping", "Pass a mapping from each key to its version")
    return versions.items()


class VersionsIncrease(SafetyProperty):
    """The version of a key on a node never decreases while the node is up."""

    name = "versions-increase"
    required_notes = ("versioned",)
    observed_notes = frozenset({"versioned", "crash"})

    def _begin(self) -> None:
        self._held: dict[str, dict[Value, tuple[Value, Note]]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare the versions in the note with the node's previous ones."""
        held = self._held.setdefault(note.node, {})
        if note.kind == "crash":
            held.clear()
            return None
        noted = dict.fromkeys(held if note.kind == "recovered" else ()) | dict(versions_in(note))
        for key, version in noted.items():
            if key in held:
                self.checked += 1
                if is_older(version, held[key][0], note):
                    return self._explain(key, held[key][1], note)
            held[key] = version, note
        return None

    @staticmethod
    def _explain(key: Value, previous: Note, note: Note) -> Anomaly:
        if note.kind == "recovered":
            headline = f"{note.node} lost a version of {to_json(key)} in a crash:"
            return anomaly_from_notes(
                "version-lost", headline, previous, note, because="A stored version must be synced."
            )
        headline = f"{note.node} went back to an older version of {to_json(key)}:"
        return anomaly_from_notes(
            "version-decreased", headline, previous, note, because="A replica must ignore versions older than its own."
        )


class StoredVersionsIncrease(VersionsIncrease):
    """The stored version of a key on a node never decreases, even in a crash."""

    required_notes = ("stored",)
    observed_notes = frozenset({"stored", "recovered"})


@dataclass(frozen=True)
class OneValuePerVersion:
    """Checks that all notes of this kind with the same key and version have the same value."""

    kind: str

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted for the first version with two values."""
        notes, anomaly = evidence.trace.of_kind(self.kind), None
        for first, *others in group_by(notes, lambda note: identity(note.facts[:2])).values():
            if other := next((note for note in others if not same(note.fact("value"), first.fact("value"))), None):
                headline = f"One version of {to_json(first.fact('key'))} has two values:"
                rule = "Replicas cannot agree on the order of two writes with the same version."
                anomaly = anomaly_from_notes("version-reused", headline, first, other, because=rule)
                break
        return conclude(anomaly, vacuous="" if len(notes) > 1 else "too few versions", checker="one-value-per-version")


def _noted_puts(evidence: Evidence, kind: str) -> list[tuple[Operation, Note | None]]:
    """Return each acknowledged put of a unique value, with the note that gives that value the lowest version, if any."""
    lowest: dict[Any, Note] = {}
    for note in evidence.trace.of_kind(kind):
        write = identity((note.fact("key"), note.fact("value")))
        if write not in lowest or is_older(note.fact("version"), lowest[write].fact("version"), note):
            lowest[write] = note
    writes = Writes(evidence.history)
    puts = [put for put in successful(evidence.history, {"put"}) if writes.is_unique(put.key, put.argument)]
    return [(put, lowest.get(identity((put.key, put.argument)))) for put in puts]


@dataclass(frozen=True)
class VersionsFollowRealTime:
    """Checks that a put gets a higher version than the puts of its key that were acknowledged before it began."""

    kind: str

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Sweep over the invocations and completions, with the highest acknowledged version of each key."""
        noted = [(put, note) for put, note in _noted_puts(evidence, self.kind) if note is not None]
        events = [(position or 0, put, note) for put, note in noted for position in (put.began, put.ended)]
        highest: dict[Value, tuple[Operation, Note]] = {}
        checked = 0
        for position, put, note in sorted(events, key=lambda event: event[0]):
            earlier = highest.get(put.key)
            is_newer = earlier is None or is_older(earlier[1].fact("version"), note.fact("version"), note)
            if position == put.began and earlier is not None:
                checked += 1
                if not is_newer:
                    headline = (
                        f"{call(put)} began after {call(earlier[0])} was acknowledged, but got no higher version."
                    )
                    lines = quote(earlier[1]), quote(note)
                    anomaly = anomaly_from_operations("version-order", headline, [earlier[0], put], *lines)
                    return conclude(anomaly, checker="version-order")
            elif position != put.began and is_newer:
                highest[put.key] = put, note
        vacuous = "" if checked else "no key had two consecutive puts"
        return conclude(vacuous=vacuous, checker="version-order", operations=checked)


def check_write_quorums(evidence: Evidence) -> Verdict:
    """Check that W nodes have stored a put's version, or a newer one, when the put completes.

    A node counts with the highest version that it has ever stored; going back to an older one violates another claim.
    A node that has restarted counts as a copy until it notes what it recovered, because a crash can lose the note of
    a finished sync. If no note has the put's value, because newer versions overtook it, any version counts.
    """
    needed, notes = settings_of(evidence)["w"], evidence.trace.of_kind("stored", "recovered", "restart")
    puts = sorted(_noted_puts(evidence, "stored"), key=lambda pair: pair[0].completed_ns or 0)
    highest: dict[Value, dict[str, Value]] = {}
    unknown: set[str] = set()
    done = 0
    for put, noted in puts:
        while done < len(notes) and notes[done].time <= (put.completed_ns or 0):
            note, done = notes[done], done + 1
            if note.kind == "restart":
                unknown.add(note.node)
                continue
            unknown -= {note.node} if note.kind == "recovered" else set()
            for key, version in versions_in(note):
                if is_older(highest.setdefault(key, {}).get(note.node), version, note):
                    highest[key][note.node] = version
        copies = unknown.union(
            node
            for node, version in highest.get(put.key, {}).items()
            if noted is None or not is_older(version, noted.fact("version"), noted)
        )
        if len(copies) < needed:
            headline = f"{call(put)} was acknowledged when {describe_copies(copies)} had stored it; W is {needed}."
            anomaly = anomaly_from_operations("too-few-copies", headline, [put], *([quote(noted)] if noted else []))
            return conclude(anomaly, checker="write-quorums")
    return conclude(vacuous="" if puts else "no put was acknowledged", checker="write-quorums", operations=len(puts))


def describe_copies(nodes: Iterable[str]) -> str:
    """Describe too few nodes, as `no node` or `only n1, n2`."""
    return f"only {names}" if (names := ", ".join(sorted(nodes))) else "no node"
