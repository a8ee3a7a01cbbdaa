"""Watch streams: the guarantees that a stream must keep by itself, and the revisions that it claims to cover.

Source: the watch guarantees in etcd's "API guarantees": ordered, unique, reliable, atomic, resumable and bookmarkable.
Whether a stream is complete depends on the writes, and is checked in `rules.py` and by the model.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from ...histories.values import identity
from ...specs.objects.versioned.requests import SortKey, sort_key
from .operations import StoreOperation
from .violation import Violation, name_key, name_operation


class Batch(NamedTuple):
    """One response of a stream, which claims to hold all matching events of the revisions `first` to `last`.

    Attributes:
        watch: The operation.
        first: The first revision.
        last: The last revision. It is less than `first` if the response covers none.
        previous: The last earlier response of the stream that had events or progress, if any.
    """

    watch: StoreOperation
    first: int
    last: int
    previous: StoreOperation | None


def events_of(watch: StoreOperation) -> Sequence[dict[str, Any]]:
    """Return the events that a watch delivered."""
    events: Sequence[dict[str, Any]] = (watch.result or {}).get("events", ())
    return events


def split_streams(operations: Sequence[StoreOperation]) -> list[list[StoreOperation]]:
    """Return the responses of each stream, in order. A watch that names no stream is one by itself."""
    streams: dict[Any, list[StoreOperation]] = {}
    for each in operations:
        if each.is_watch:
            name = each if each.request.stream is None else identity(each.request.stream)
            streams.setdefault(name, []).append(each)
    return list(streams.values())


def batches_of(stream: Sequence[StoreOperation]) -> Iterator[Batch]:
    """Yield the responses of a stream with the revisions that each covers."""
    delivered, previous = 0, None
    for watch in stream:
        revisions = [event["revision"] for event in events_of(watch)]
        last = max((0, (watch.result or {}).get("progress", 0), *revisions))
        first = max(watch.request.revision, delivered and delivered + 1) or min(revisions, default=last + 1)
        yield Batch(watch, first, last, previous)
        if last > delivered:
            delivered, previous = last, watch


def find_stream_violations(stream: Sequence[StoreOperation]) -> Iterator[Violation]:
    """Yield the violations of the filter, order, uniqueness, atomicity and progress of one stream."""
    seen: dict[tuple[int, SortKey], StoreOperation] = {}
    latest, latest_in, promised, promised_in = 0, stream[0], 0, stream[0]
    for watch in stream:
        name, result = name_operation(watch), watch.result or {}
        for event in events_of(watch):
            revision, key = event["revision"], sort_key(event["key"])
            text = f"{name} delivered the event of {name_key(event['key'])} at revision {revision}"
            if key not in watch.request.span:
                yield Violation("watch-filter", f"{text}, but does not watch that key.", (watch,))
            if revision < watch.request.revision:
                yield Violation("watch-filter", f"{text}, but starts at revision {watch.request.revision}.", (watch,))
            if (revision, key) in seen:
                yield Violation("watch-duplicate", f"{text} twice.", (seen[revision, key], watch))
            if revision < latest:
                yield Violation("watch-order", f"{text} after an event at revision {latest}.", (latest_in, watch))
            if revision == latest and latest_in is not watch:
                statement = (
                    f"{text} apart from an earlier event of that revision. A revision must arrive in one response."
                )
                yield Violation("watch-split-revision", statement, (latest_in, watch))
            if revision <= promised:
                statement = f"{text} after it had reported progress up to revision {promised}."
                yield Violation("watch-progress", statement, (promised_in, watch))
            seen[revision, key], latest, latest_in = watch, revision, watch
        if events_of(watch) and result.get("revision", latest) < latest:
            statement = (
                f"{name} delivered an event at revision {latest} in a response of revision {result['revision']}."
            )
            yield Violation("watch-order", statement, (watch,))
        if "progress" in result:
            if result["progress"] < max(latest, promised):
                statement = (
                    f"{name} reported progress up to revision {result['progress']} after it had reached revision "
                    f"{max(latest, promised)}."
                )
                yield Violation("watch-progress", statement, (latest_in if latest > promised else promised_in, watch))
            promised, promised_in = result["progress"], watch
