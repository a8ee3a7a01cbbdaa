"""Checkers for key placement: range query locality, availability during migration, uniformity and remapping."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any, ClassVar, Final, NamedTuple, TypeAlias

from ....checkers.grouping import group_by
from ....checkers.runs.deadline import Bound, BoundedLiveness, nanoseconds
from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import anomaly_from_notes, milliseconds, number, quote
from ....checkers.runs.timeline import Period, Timeline, is_during
from ....checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, conclude
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.trace import Note
from ...conformance.partitioning.measures import chi_square, find_excess_movement, find_imbalance


class LocalScans(SafetyProperty):
    """A range query visits only the shards that overlap its range."""

    name = "local-scans"
    required_notes = ("scanned",)
    observed_notes = frozenset({"scanned"})

    def observe(self, note: Note, /) -> Anomaly | None:
        """Check that the scanned range overlaps the shard's range."""
        self.checked += 1
        first, last, begin, end = (number(note, name) for name in ("first", "last", "begin", "end"))
        if begin <= last and first <= end:
            return None
        headline = f"{note.node} was queried for keys {first} to {last}, but owns keys {begin} to {end}:"
        return anomaly_from_notes(
            "needless-scan", headline, note, because="A range query must visit only the shards that it overlaps."
        )


class Migration(NamedTuple):
    """The migration of a key range from one node to another.

    Attributes:
        note: The source node's `moving` note.
        until_ns: When the source learned that the migration was complete, or crashed, or the run ended.
        sources: All nodes that have been the source of a migration of any of these keys, including this one. A client
            may have to contact all of them.
    """

    note: Note
    until_ns: int
    sources: frozenset[str]

    def affects(self, operation: Operation) -> bool:
        """Return whether the operation was invoked on one of these keys during the migration."""
        return _is_in_range(operation, self.note) and self.note.time <= (operation.invoked_ns or 0) < self.until_ns


def _migrations(evidence: Evidence) -> Iterator[Migration]:
    notes = evidence.trace.of_kind("moving", "moved", "crash")
    for index, note in enumerate(notes):
        if note.kind == "moving":
            ends = (each.time for each in notes[index + 1 :] if each.node == note.node and _ends_migration(each, note))
            sources = (each.node for each in notes[: index + 1] if each.kind == "moving" and _overlap(each, note))
            yield Migration(note, next(ends, Timeline(evidence).ended_ns), frozenset(sources))


def before_migration(evidence: Evidence) -> list[Operation]:
    """Return the single-key operations that completed before their key first migrated."""
    moving = evidence.trace.of_kind("moving")
    return [
        operation
        for operation in evidence.history.operations
        if operation.key is not None
        if not any(
            _is_in_range(operation, note) and note.time <= (operation.completed_ns or note.time) for note in moving
        )
    ]


def _is_in_range(operation: Operation, moving: Note) -> bool:
    key = operation.key
    return isinstance(key, int) and number(moving, "first") <= key <= number(moving, "last")


def _ends_migration(note: Note, moving: Note) -> bool:
    return note.kind == "crash" or (note.kind == "moved" and note.facts == moving.facts)


def _overlap(one: Note, other: Note) -> bool:
    return number(one, "first") <= number(other, "last") and number(other, "first") <= number(one, "last")


RULE: Final = "A request for a migrating key must succeed or be rejected so that the client can retry."


class AvailableDuringMigration:
    """Checks that an operation on a migrating key succeeds or is rejected within the bound, even if the new owner is down.

    An operation is exempt if the migration ends within the bound, because it may then be forwarded to a new owner that
    is down. It is also exempt if a previous owner is down. Use this checker only on runs without network faults.

    Attributes:
        bound: The maximum response time.
    """

    name: ClassVar[str] = "answered-while-moving"

    def __init__(self, *, bound: Bound) -> None:
        self.bound = bound

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted for the first operation that exceeds the bound."""
        bound_ns = nanoseconds(self.bound, evidence)
        operations = evidence.history.operations
        requests = [
            (migration, each) for migration in _migrations(evidence) for each in operations if migration.affects(each)
        ]
        down = Timeline(evidence).down
        details: dict[str, Any] = {"checker": self.name, "method": "response times", "operations": len(requests)}
        details["evidence"] = {"bound_ns": bound_ns}
        for migration, operation in requests:
            due_ns = (operation.invoked_ns or 0) + bound_ns
            is_late = operation.completed_ns is None or operation.completed_ns >= due_ns
            is_exempt = any(is_during(operation, down[node]) for node in migration.sources)
            if is_late and migration.until_ns >= due_ns and not is_exempt:
                return Refuted(self._explain(migration, operation, bound_ns), **details)
        return conclude(
            vacuous="" if requests else "nothing to check: no operation was invoked on a migrating key", **details
        )

    @staticmethod
    def _explain(migration: Migration, operation: Operation, bound_ns: int) -> Anomaly:
        invoked_ns = operation.invoked_ns or 0
        explanation = (
            f"{migration.note.node} was up and migrating keys until {milliseconds(migration.until_ns)}:",
            quote(migration.note),
            f"A request for one of them at {milliseconds(invoked_ns)} had no response after {milliseconds(bound_ns)}:",
            f"  {operation}",
            RULE,
        )
        return Anomaly("blocked", explanation, operations=(operation,), facts=(migration.note,))


class ListsOwners(BoundedLiveness):
    """Checks that each `locate` returns the node that served the `get` before it, once the keys have stopped moving."""

    name: ClassVar[str] = "lists-owners"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted for a wrong owner after the deadline, or Undecided for an earlier one."""
        timeline, operations = Timeline(evidence), evidence.history.operations
        if (vacuous := self.check_preconditions(timeline)) is not None:
            return vacuous
        moves_ns = [each.completed_ns or timeline.ended_ns for each in operations if each.action == "move"]
        deadline = self.deadline(evidence, max([timeline.heal_ns or 0, *moves_ns]))
        pairs = [
            (get, locate)
            for session in group_by(operations, lambda each: each.session).values()
            for get, locate in pairwise(session)
            if (get.action, locate.action) == ("get", "locate") and get.key == locate.key
            if get.outcome is locate.outcome is Kind.OK
        ]
        for get, locate in pairs:
            if locate.result == get.node:
                continue
            if (get.invoked_ns or 0) < deadline.at_ns:
                return Undecided("the run ended before the deadline", until_ns=deadline.at_ns, checker=self.name)
            explanation = (
                deadline.describe(f"the directory to list {get.node}"),
                f"  {get} at {get.node}",
                f"  {locate}",
            )
            return deadline.refuted("stale-directory", explanation, operations=(get, locate))
        return conclude(vacuous="" if pairs else "no key was located", checker=self.name, operations=len(pairs))


Placement: TypeAlias = Callable[[str, Sequence[str]], str]
"""A placement function: maps a key and the list of shards to the key's shard."""


def check_resizes(evidence: Evidence, place: Placement) -> Verdict:
    """Check that after a resize, a key is served only by its owner under that or a possibly later resize.

    A node that has crashed since it got a resize may execute a late copy of it, so that resize is possibly later.
    """
    nodes, operations, down = evidence.trace.nodes, evidence.history.operations, Timeline(evidence).down
    resizes = [each for each in operations if each.action == "resize"]
    checked = 0
    for request in operations:
        if request.action == "resize" or request.outcome is not Kind.OK:
            continue
        last = next((each for each in reversed(resizes) if each.outcome is Kind.OK and each.precedes(request)), None)
        if last is None:
            continue
        possible: list[Any] = [
            each.argument
            for each in resizes
            if not request.precedes(each)
            if not each.precedes(last) or _crashes_between(each, request, down[each.node or ""])
        ]
        checked += 1
        if all(place(str(request.key), nodes[:shards]) != request.node for shards in possible):
            owner = place(str(request.key), nodes[: possible[-1]])
            explanation = (f"After a resize, {request.node} serves a key of {owner}:", f"  {last}", f"  {request}")
            return Refuted(Anomaly("wrong-shard", explanation, operations=(last, request)), checker="resizes")
    return conclude(vacuous="" if checked else "no request followed a resize", checker="resizes", operations=checked)


def _crashes_between(first: Operation, second: Operation, down: Sequence[Period]) -> bool:
    return any((first.invoked_ns or 0) <= time.begin_ns <= (second.completed_ns or 0) for time in down)


def spreads_evenly(place: Placement, keys: Mapping[str, Sequence[str]], *, size: int = 8) -> Verdict:
    """Check that each key set is distributed uniformly over `size` shards, by Pearson's chi-square test at p = 1e-6."""
    shards = [f"n{number}" for number in range(1, size + 1)]
    worst = 0.0
    for name, key_set in keys.items():
        counts = dict.fromkeys(shards, 0) | Counter(place(key, shards) for key in key_set)
        if anomaly := find_imbalance(counts, name, key_set):
            return Refuted(anomaly, checker="spreads-evenly")
        worst = max(worst, chi_square(counts))
    evidence: dict[str, Any] = {"chi_square_max": round(worst, 2)}
    return Upheld(checker="spreads-evenly", operations=sum(map(len, keys.values())), evidence=evidence)


def remaps_few_keys(place: Placement, keys: Sequence[str], *, shards_max: int = 8, slack: float = 1.1) -> Verdict:
    """Check that adding a shard moves only its share of the keys, for each cluster size up to `shards_max`.

    Going from n to n + 1 shards may move at most `slack / (n + 1)` of the keys, and none between existing shards.
    """
    shards = [f"n{number}" for number in range(1, shards_max + 1)]
    before = [place(key, shards[:1]) for key in keys]
    for size in range(2, shards_max + 1):
        after = [place(key, shards[:size]) for key in keys]
        node, moved_max = shards[size - 1], slack * len(keys) / size
        change = f"Adding {node} to {size - 1} shards"
        if anomaly := find_excess_movement(keys, before, after, change=change, node=node, moved_max=moved_max):
            return Refuted(anomaly, checker="moves-little")
        before = after
    return Upheld(checker="moves-little", operations=len(keys) * shards_max)
