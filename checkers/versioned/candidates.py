"""The choice of an indeterminate write for a revision that no completed operation returned."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from heapq import merge
from itertools import islice
from typing import Any, Final

from msgspec.structs import replace

from ...histories.event import Missing
from ...specs.objects.versioned.execution import has_fields
from ...specs.objects.versioned.requests import SortKey, Span
from ...specs.objects.versioned.state import ABSENT, Entry, Snapshot
from .operations import NEVER, StoreOperation
from .streams import batches_of, split_streams
from .timeline import Change, Listing, Timeline, Writers, from_revision

LOOKAHEAD_MAX: Final = 24
"""The number of later changes and claims of a key, and of later listings, that rank a candidate."""


class Candidates:
    """Finds and ranks the indeterminate writes that may have created a revision."""

    def __init__(self, operations: Sequence[StoreOperation], timeline: Timeline) -> None:
        self._timeline = timeline
        pending = [each for each in operations if each.result is None]
        self._writers = Writers([each for each in pending if each.request.action not in {"grant", "compact"}])
        self._reserved: dict[StoreOperation, int] = {}
        for revision in timeline.changes.keys() - timeline.owners.keys():
            for key, change in timeline.changes[revision].items():
                if change.is_put and len(writers := timeline.unplaced.puts(key, change.value)) == 1:
                    self._reserved[writers[0]] = revision
        self._watched: dict[Span, list[tuple[int, int]]] = {}
        for stream in split_streams(operations):
            for batch in batches_of(stream):
                if batch.first <= batch.last:
                    self._watched.setdefault(batch.watch.request.span, []).append((batch.first, batch.last))
        self._watched = {span: _disjoint(intervals) for span, intervals in self._watched.items()}
        self._wide_spans = [span for span in self._watched if not span.is_single]

    def for_revision(self, revision: int, invoked_before: int) -> Iterator[StoreOperation]:
        """Yield the writes that may have created `revision`, the most recently invoked first."""
        if revision in self._timeline.owners:
            return
        groups: list[Sequence[StoreOperation]] = [self._writers.all]
        for key, change in self._timeline.changes.get(revision, {}).items():
            writers = self._writers
            groups = (
                [writers.puts(key, change.value)] if change.is_put else [writers.deletes(key), writers.deleting_many]
            )
            if change.is_put:
                break
        for group in groups:
            for position in reversed(range(bisect_left(group, invoked_before, key=lambda each: each.operation.began))):
                if self._reserved.get(group[position], revision) == revision:
                    yield group[position]

    def fits(self, snapshot: Snapshot) -> bool:
        """Return whether a new revision has all the changes that results show, and none that they rule out."""
        revision, timeline = snapshot.revision, self._timeline
        known = timeline.changes.get(revision, {})
        for key, change in known.items():
            entry = snapshot.changes[key][1] if key in snapshot.changes else None
            if entry is None or not change.agrees(is_put=entry.version > 0, value=entry.value):
                return False
        for key in snapshot.changes.keys() - known.keys():
            claim = next(from_revision(timeline.claims.get(key, ()), revision), None)
            if claim is not None and not claim.is_denied and 0 < claim.fields.get("mod_revision", 0) < revision:
                return False
        return True

    def is_unwatched(self, snapshot: Snapshot) -> bool:
        """Return whether no stream covers a change of the new revision that no result shows."""
        revision = snapshot.revision
        for key in snapshot.changes.keys() - self._timeline.changes.get(revision, {}).keys():
            spans = (Span(key, (*key, 0), is_single=True), *(span for span in self._wide_spans if key in span))
            for intervals in filter(None, map(self._watched.get, spans)):
                position = bisect_left(intervals, (revision + 1,))
                if position and revision <= intervals[position - 1][1]:
                    return False
        return True

    def rank(self, snapshot: Snapshot) -> int:
        """Return a negative number if later results need the new revision's changes, and a positive one if they object."""
        total = 0
        for key, (old, new) in snapshot.changes.items():
            without, with_change = (self._first_objection(key, each, snapshot.revision) for each in (old, new))
            total += (with_change < without) - (with_change > without)
        return total

    def _first_objection(self, key: SortKey, entry: Entry, revision: int) -> int:
        """Return the first revision at which a result contradicts `entry`, if only the known changes follow it."""
        timeline = self._timeline
        listings = (
            each for each in islice(from_revision(timeline.listings, revision), LOOKAHEAD_MAX) if key in each.span
        )
        changes, claims = (
            timeline.changes_from(key, revision + 1),
            from_revision(timeline.claims.get(key, ()), revision),
        )
        items: Iterator[Any] = merge(changes, claims, listings, key=lambda each: each.revision)
        for item in islice(items, LOOKAHEAD_MAX):
            if isinstance(item, Change):
                if not item.is_put and not entry.version:
                    return item.revision
                entry = _after(entry, item)
            elif isinstance(item, Listing):
                if (key in item.keys) != bool(entry.version):
                    return int(item.revision)
            elif has_fields(entry, item.fields) == item.is_denied:
                return int(item.revision)
        return NEVER


def _after(entry: Entry, change: Change) -> Entry:
    if not change.is_put:
        return ABSENT
    return replace(
        entry,
        value=entry.value if isinstance(change.value, Missing) else change.value,
        mod_revision=change.revision,
        create_revision=entry.create_revision or change.revision,
        version=entry.version + 1,
    )


def _disjoint(intervals: Sequence[tuple[int, int]]) -> list[tuple[int, int]]:
    merged: list[tuple[int, int]] = []
    for first, last in sorted(intervals):
        if merged and first <= merged[-1][1] + 1:
            merged[-1] = (merged[-1][0], max(last, merged[-1][1]))
        else:
            merged.append((first, last))
    return merged
