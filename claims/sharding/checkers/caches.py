"""Caches: values are kept for their time and no longer, and a full shard gives up what it should."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import Any, Final

from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import milliseconds, tell
from ....checkers.runs.timeline import Timeline
from ....checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, conclude
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.history import History
from ....histories.trace import LIFECYCLE, Note
from ....histories.values import identity, to_json

SETS: Final = frozenset({"set", "put", "write"})
GETS: Final = frozenset({"get", "read"})


@dataclass(frozen=True, kw_only=True)
class Expires:
    """No get that begins later than `ttl_ns` after the end of a set reads its value. O(n).

    Values have to be unique in their key; one that was set twice stands for its last set.

    Attributes:
        ttl_ns: for how long values are kept, with what clocks may be off.
    """

    ttl_ns: int

    def check(self, history: History, /) -> Verdict:
        """The verdict."""
        sets: dict[Hashable, Operation] = {}
        latest: dict[Hashable, int] = {}
        late = 0
        for operation in history.operations:
            if operation.action in SETS and operation.completed_ns is not None and operation.outcome is Kind.OK:
                sets[identity(operation.key), identity(operation.argument)] = operation
                latest[identity(operation.key)] = operation.completed_ns
            elif operation.action in GETS and operation.outcome is Kind.OK and operation.invoked_ns is not None:
                late += operation.invoked_ns > latest.get(identity(operation.key), operation.invoked_ns) + self.ttl_ns
                read = sets.get((identity(operation.key), identity(operation.result)))
                age = 0 if read is None else operation.invoked_ns - (read.completed_ns or 0)
                if read is not None and age > self.ttl_ns:
                    return Refuted(self._expired(read, operation, age), checker="expires", operations=late)
        vacuous = "" if late else "nobody asked for a value that had expired"
        return conclude(vacuous=vacuous, checker="expires", operations=late)

    def _expired(self, read: Operation, get: Operation, age_ns: int) -> Anomaly:
        story = (
            f"{read} ended at {milliseconds(read.completed_ns or 0)}, and the value was to be kept for {milliseconds(self.ttl_ns)}",
            f"{get} began {milliseconds(age_ns)} after that",
        )
        return Anomaly("expired", story, operations=(read, get))


@dataclass(frozen=True, kw_only=True)
class Hits:
    """In times without faults at least a share of the gets find what was set last.

    Counted are gets of a key that was set after the heal, that nobody deletes since, and whose time is not over; and only
    as long as all keys that were touched since the set have room on one shard. Fewer than `enough` of them say nothing.

    Attributes:
        ttl_ns: for how long values are kept.
        capacity: how many keys a shard has room for.
        share: of the gets that must find something.
        enough: how many gets there have to be.
    """

    ttl_ns: int
    capacity: int
    share: float = 0.5
    enough: int = 4

    def check(self, history: History, /) -> Verdict:
        """The verdict."""
        heal = Timeline(Evidence(history)).heal_ns
        if heal is None:
            return Undecided("there is no phase heal with a time", checker="hits")
        since = [each for each in history.operations if (each.invoked_ns or 0) > heal]
        deleted = {identity(each.key) for each in since if each.action == "delete"}
        sets = [each for each in since if each.action in SETS and each.outcome is Kind.OK]
        gets = [each for each in since if each.action in GETS and each.outcome is Kind.OK]
        owed = [get for get in gets if identity(get.key) not in deleted and self._is_owed(get, sets, since)]
        missed = [get for get in owed if get.result is None]
        about: dict[str, Any] = {"checker": "hits", "operations": len(owed), "evidence": {"missed": len(missed)}}
        if len(owed) < self.enough:
            reason = f"{len(owed)} gets after the heal were owed a value, of {self.enough} that it takes"
            return Undecided(reason, is_vacuous=True, **about)
        if len(owed) - len(missed) < self.share * len(owed):
            story = (
                f"{len(owed)} gets after the heal asked for what had been set since, and {len(missed)} found nothing:",
                *(f"  {get}" for get in missed[:3]),
            )
            return Refuted(Anomaly("forgetful", story, operations=tuple(missed)), **about)
        return Upheld(**about)

    def _is_owed(self, get: Operation, sets: Sequence[Operation], since: Sequence[Operation]) -> bool:
        mine = (each for each in reversed(sets) if identity(each.key) == identity(get.key) and each.precedes(get))
        last = next(mine, None)
        if last is None or (get.completed_ns or 0) >= (last.invoked_ns or 0) + self.ttl_ns:
            return False
        touched = {identity(each.key) for each in since if not each.precedes(last) and not get.precedes(each)}
        return len(touched) <= self.capacity


# --- what a full cache gives up, judged from what its shards note: `cached`, `used`, `dropped` and `evicted`


class CacheProperty(SafetyProperty):
    """Follows what each shard holds: the key and the note that touched it last, the least recently used one first."""

    heeds = frozenset({"cached", "used", "dropped", "evicted", *LIFECYCLE})
    looks_at = ("evicted",)

    def _begin(self) -> None:
        self._held: dict[str, dict[Hashable, Note]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; it is looked at before the shelf changes."""
        if note.kind in LIFECYCLE:
            self._held.pop(note.node, None)
            return None
        held = self._held.setdefault(note.node, {})
        found = self.look(note, held)
        held.pop(identity(note.fact("key")), None)
        if note.kind in {"cached", "used"}:
            held[identity(note.fact("key"))] = note
        return found

    def look(self, note: Note, held: dict[Hashable, Note]) -> Anomaly | None:
        """What there is to say against it."""
        raise NotImplementedError


class EvictsLeastRecentlyUsed(CacheProperty):
    """The entry that has to go is the one of its shard that nobody has cached or used for the longest time."""

    name = "evicts-least-recently-used"

    def look(self, note: Note, held: dict[Hashable, Note]) -> Anomaly | None:
        """Hold an eviction against the first of the shelf."""
        if note.kind != "evicted" or not held:
            return None
        self.judged += 1
        oldest, (evicted, first) = next(iter(held.values())), (identity(note.fact("key")), next(iter(held)))
        if evicted == first or evicted not in held:
            return None
        headline = f"{note.node} evicts {_key(note)}, and {_key(oldest)} was not used for longer:"
        return tell(
            "evicts-another", headline, oldest, held[evicted], note, because="The least recently used goes first."
        )


class EvictsForNewcomers(CacheProperty):
    """Nothing has to go for an entry that takes the place of its own older value."""

    name = "evicts-for-newcomers"

    def look(self, note: Note, held: dict[Hashable, Note]) -> Anomaly | None:
        """Hold an eviction against what it makes room for."""
        if note.kind != "evicted":
            return None
        self.judged += 1
        known = held.get(identity(note.fact("for_key")))
        if known is None:
            return None
        headline = f"{note.node} evicts {_key(note)} for {to_json(note.fact('for_key'))}, which it has already:"
        return tell("evicts-on-update", headline, known, note, because="An update needs no room.")


class WithinCapacity(CacheProperty):
    """A shard never holds more than so many entries."""

    name = "within-capacity"
    looks_at = ("cached",)

    def __init__(self, *, capacity: int) -> None:
        self._capacity = capacity
        super().__init__()

    def look(self, note: Note, held: dict[Hashable, Note]) -> Anomaly | None:
        """Count what is there when an entry comes."""
        if note.kind != "cached":
            return None
        size = len(held) + (identity(note.fact("key")) not in held)
        self.judged += size >= self._capacity
        if size <= self._capacity:
            return None
        headline = f"{note.node} holds {size} entries, and has room for {self._capacity}:"
        return tell("too-many", headline, *held.values(), note, because="Another entry has to go first.")


def _key(note: Note) -> str:
    return to_json(note.fact("key"))
