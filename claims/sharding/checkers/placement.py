"""Where keys live: who answers while they move, which shards a range query looks at, and how equal the parts are."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, ClassVar, Final, NamedTuple, TypeAlias

from ....checkers.runs.deadline import Bound, nanoseconds
from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import milliseconds, number, quote, tell
from ....checkers.runs.timeline import Timeline, is_during
from ....checkers.verdict import Anomaly, Refuted, Upheld, Verdict, conclude
from ....histories.event import Operation
from ....histories.evidence import Evidence
from ....histories.history import History
from ....histories.trace import Note


class LocalScans(SafetyProperty):
    """Whoever looks for a range of keys looks only at shards with some of them."""

    name = "local-scans"
    looks_at = ("scanned",)
    heeds = frozenset({"scanned"})

    def observe(self, note: Note, /) -> Anomaly | None:
        """Hold the range against the shard."""
        self.judged += 1
        first, last, begin, end = (number(note, name) for name in ("first", "last", "begin", "end"))
        if begin <= last and first <= end:
            return None
        headline = f"{note.node} was asked for keys from {first} to {last}, and has those from {begin} to {end}:"
        return tell("needless-scan", headline, note, because="A range query visits only the shards that it overlaps.")


class Migration(NamedTuple):
    """Keys on their way from one node to another.

    Attributes:
        note: the `moving` of the node that gives them away.
        until_ns: when they had arrived, as far as that node knew, or when it crashed, or the run ended.
        givers: the nodes that have given any of them away so far, this one included: a client may have to ask all of them.
    """

    note: Note
    until_ns: int
    givers: frozenset[str]

    def concerns(self, operation: Operation) -> bool:
        """Whether the operation was invoked on one of these keys while they moved."""
        return _is_about(operation, self.note) and self.note.time <= (operation.invoked_ns or 0) < self.until_ns


def _migrations(evidence: Evidence) -> Iterator[Migration]:
    notes = evidence.trace.of_kind("moving", "moved", "crash")
    for place, note in enumerate(notes):
        if note.kind == "moving":
            ends = (each.time for each in notes[place + 1 :] if each.node == note.node and _ends(each, note))
            givers = (each.node for each in notes[: place + 1] if each.kind == "moving" and _overlap(each, note))
            yield Migration(note, next(ends, Timeline(evidence).ended_ns), frozenset(givers))


def before_migration(evidence: Evidence) -> History:
    """The history with the operations on single keys alone, and of these only with what ended before its key ever moved."""
    moving = evidence.trace.of_kind("moving")
    return evidence.history.without(
        operation
        for operation in evidence.history.operations
        if operation.key is None
        or any(_is_about(operation, note) and note.time <= (operation.completed_ns or note.time) for note in moving)
    )


def _is_about(operation: Operation, moving: Note) -> bool:
    key = operation.key
    return isinstance(key, int) and number(moving, "first") <= key <= number(moving, "last")


def _ends(note: Note, moving: Note) -> bool:
    return note.kind == "crash" or (note.kind == "moved" and note.facts == moving.facts)


def _overlap(one: Note, other: Note) -> bool:
    return number(one, "first") <= number(other, "last") and number(other, "first") <= number(one, "last")


RULE: Final = "While keys move, whoever asks for them is answered, or refused and told to try again."


class AnsweredDuringMigration:
    """An operation on a key that is moving ends within the bound, answered or refused, whether the new owner is up or not.

    Where the keys arrive before the bound is over, it may be sent on to the new owner, and owes nothing if that is down; nor
    does it if one of those is down who had the keys before. It is about runs in which nothing happens to messages.

    Attributes:
        bound: nanoseconds, or computed from the evidence.
    """

    name: ClassVar[str] = "answered-while-moving"

    def __init__(self, *, bound: Bound) -> None:
        self.bound = bound

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Refuted by the first operation that waited for longer."""
        bound_ns = nanoseconds(self.bound, evidence)
        operations = evidence.history.operations
        asked = [
            (migration, each) for migration in _migrations(evidence) for each in operations if migration.concerns(each)
        ]
        down = Timeline(evidence).down
        about: dict[str, Any] = {"checker": self.name, "method": "times of answers", "operations": len(asked)}
        about["evidence"] = {"bound_ns": bound_ns}
        for migration, operation in asked:
            due_ns = (operation.invoked_ns or 0) + bound_ns
            is_late = operation.completed_ns is None or operation.completed_ns >= due_ns
            is_excused = any(is_during(operation, down[node]) for node in migration.givers)
            if is_late and migration.until_ns >= due_ns and not is_excused:
                return Refuted(self._blocked(migration, operation, bound_ns), **about)
        return conclude(vacuous="" if asked else "nothing to judge: nobody asked for a key that was moving", **about)

    @staticmethod
    def _blocked(migration: Migration, operation: Operation, bound_ns: int) -> Anomaly:
        asked_ns = operation.invoked_ns or 0
        story = (
            f"{migration.note.node} was up, and giving keys away until {milliseconds(migration.until_ns)}:",
            quote(migration.note),
            f"One of them was asked for at {milliseconds(asked_ns)}, and had no answer {milliseconds(bound_ns)} later:",
            f"  {operation}",
            RULE,
        )
        return Anomaly("blocked", story, operations=(operation,), facts=(migration.note,))


Place: TypeAlias = Callable[[str, Sequence[str]], str]
"""The shard of a key, of those that there are."""

CHI_SQUARE: Final = 40.52
"""What chi-square with seven degrees of freedom exceeds once in a million times."""


def spreads_evenly(place: Place, keys: Mapping[str, Sequence[str]]) -> Verdict:
    """Whether eight shards get equal parts of each of these sets of keys, by Pearson's test at one in a million."""
    shards = [f"n{number}" for number in range(1, 9)]
    worst = 0.0
    for name, mine in keys.items():
        parts = Counter(place(key, shards) for key in mine)
        expected = len(mine) / len(shards)
        chi_square = sum((parts[shard] - expected) ** 2 for shard in shards) / expected
        worst = max(worst, chi_square)
        if chi_square > CHI_SQUARE:
            story = (
                f"Of {len(mine):,} keys ({name}: {mine[0]}, {mine[1]}, ...) each of {len(shards)} shards has to get about {expected:,.0f}.",
                "They get " + ", ".join(f"{parts[shard]:,}" for shard in shards) + ".",
                f"Chi-square is {chi_square:,.0f}; chance alone exceeds {CHI_SQUARE} once in a million times.",
            )
            return Refuted(Anomaly("uneven", story), checker="spreads-evenly")
    told: dict[str, Any] = {"chi_square_max": round(worst, 2)}
    return Upheld(checker="spreads-evenly", operations=sum(map(len, keys.values())), evidence=told)


def remaps_few_keys(place: Place, keys: Sequence[str], *, shards_max: int = 8, slack: float = 1.1) -> Verdict:
    """Whether one more shard takes its part and no more, for each number of shards up to `shards_max`.

    From n shards to n + 1 at most `slack / (n + 1)` of the keys move, and none between shards that were there before.
    """
    shards = [f"n{number}" for number in range(1, shards_max + 1)]
    before = [place(key, shards[:1]) for key in keys]
    for size in range(2, shards_max + 1):
        after = [place(key, shards[:size]) for key in keys]
        moved = [(key, old, new) for key, old, new in zip(keys, before, after, strict=True) if old != new]
        strayed = next((each for each in moved if each[2] != shards[size - 1]), None)
        if strayed is not None or len(moved) > slack * len(keys) / size:
            story = [f"When {shards[size - 1]} comes to {size - 1} shards, {len(moved):,} of {len(keys):,} keys move."]
            if strayed is not None:
                story.append(f"{strayed[0]} moves from {strayed[1]} to {strayed[2]}, which were both there before.")
            return Refuted(Anomaly("moves-much", tuple(story)), checker="moves-little")
        before = after
    return Upheld(checker="moves-little", operations=len(keys) * shards_max)
