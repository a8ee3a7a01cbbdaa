"""Rules that refute a `versioned-kv` history without a search, each from two or three operations.

A rule holds wherever the indeterminate writes took effect. The rules that only compare results come first, and those
that depend on the absence of other writes come last, so that a counterexample breaks the same rule by itself.

Cost: O(n log n), plus the revisions that watches of more than one key cover.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterator, Sequence
from itertools import takewhile

from ...histories.event import Missing
from ...histories.values import same
from ...specs.objects.versioned.requests import SortKey, sort_key
from .operations import StoreOperation
from .streams import Batch, batches_of, events_of, find_stream_violations, split_streams
from .timeline import Change, Claim, Timeline, Writers
from .violation import Violation, describe_fields, name_key, name_operation, quote


def find_violations(operations: Sequence[StoreOperation], timeline: Timeline) -> Iterator[Violation]:
    """Yield violations. Only the first one is meaningful, because each rule assumes that the earlier ones hold."""
    streams = split_streams(operations)
    for stream in streams:
        yield from find_stream_violations(stream)
    yield from _shared_revisions(operations, timeline)
    yield from _falling_revisions(operations)
    yield from _conflicting_changes(timeline)
    claims = [(key, claim) for key, claims in timeline.claims.items() for claim in claims]
    yield from _stale_revisions(claims, timeline)
    for stream in streams:
        for batch in batches_of(stream):
            yield from _missing_events(batch, timeline)
    yield from _omitted_keys(timeline)
    yield from _false_claims(claims, timeline)
    yield from _unwritten_values(timeline)
    yield from _unexplained_revisions(operations)


def describe_change(change: Change) -> str:
    """Return a phrase such as `key "x" was set to 7 at revision 3`."""
    what = "written" if isinstance(change.value, Missing) else f"set to {quote(change.value)}"
    return f"{name_key(change.key)} was {what if change.is_put else 'deleted'} at revision {change.revision}"


def _describe_claim(claim: Claim) -> str:
    fields = describe_fields(claim.fields)
    if claim.is_denied:
        state = "had a value" if fields == "no value" else f"did not have {fields}"
    else:
        state = f"had {fields}"
    return f"according to {name_operation(claim.source)}, {name_key(claim.key)} {state} at revision {claim.revision}"


def _shared_revisions(operations: Sequence[StoreOperation], timeline: Timeline) -> Iterator[Violation]:
    for each in operations:
        if each.writes and each.revision is not None and (owner := timeline.owners[each.revision]) is not each:
            yield Violation("duplicate-revision", f"two writes both created revision {each.revision}.", (owner, each))


def _falling_revisions(operations: Sequence[StoreOperation]) -> Iterator[Violation]:
    """An operation must start from a revision at least as high as any that was returned before it was invoked."""
    by_end = sorted((each for each in operations if each.revision is not None), key=lambda each: each.ended)
    position, highest, highest_in = 0, 0, None
    for each in operations:
        while position < len(by_end) and (earlier := by_end[position]).ended < each.operation.began:
            if (earlier.revision or 0) > highest:
                highest, highest_in = earlier.revision or 0, earlier
            position += 1
        if highest_in is not None and each.latest_start < highest:
            bound = f"a revision above {highest}" if each.writes else f"revision {highest} or a later one"
            statement = (
                f"after {name_operation(highest_in)} returned revision {highest}, {name_operation(each)} must return "
                f"{bound}; it returned {each.revision}."
            )
            yield Violation("stale-revision", statement, (highest_in, each))


def _conflicting_changes(timeline: Timeline) -> Iterator[Violation]:
    for first, second in timeline.conflicts:
        statement = (
            f"according to {name_operation(first.source)}, {describe_change(first)}; "
            f"according to {name_operation(second.source)}, {describe_change(second)}."
        )
        yield Violation("conflicting-revision", statement, (first.source, second.source))
    for revision, changes in timeline.changes.items():
        for change in changes.values() if revision in timeline.exact else ():
            if change.source is not (owner := timeline.owners[revision]):
                statement = (
                    f"according to {name_operation(change.source)}, {describe_change(change)}, but "
                    f"{name_operation(owner)} created that revision and did not change the key."
                )
                yield Violation("conflicting-revision", statement, (owner, change.source))


def _stale_revisions(claims: Sequence[tuple[SortKey, Claim]], timeline: Timeline) -> Iterator[Violation]:
    """The mod_revision of a key must be that of its last change."""
    for key, claim in claims:
        modified = claim.fields.get("mod_revision")
        if claim.is_denied or not isinstance(modified, int) or not modified:
            continue
        last, writer = timeline.last_change(key, claim.revision), timeline.owners.get(modified)
        if modified > claim.revision:
            yield Violation(
                "future-read",
                f"{_describe_claim(claim)}, but a key cannot come from a later revision.",
                (writer, claim.source),
            )
        elif last is not None and last.revision != modified:
            statement = f"{_describe_claim(claim)}, but {describe_change(last)}."
            is_update = claim.source.writes and claim.source.request.conditions
            yield Violation(
                "lost-update" if is_update else "stale-read", statement, (writer, last.source, claim.source)
            )


def _missing_events(batch: Batch, timeline: Timeline) -> Iterator[Violation]:
    span = batch.watch.request.span
    delivered = {(event["revision"], sort_key(event["key"])) for event in events_of(batch.watch)}
    if span.is_single:
        changes = takewhile(lambda each: each.revision <= batch.last, timeline.changes_from(span.low, batch.first))
        due = [(span.low, change) for change in changes]
    else:
        is_short = batch.last - batch.first < len(timeline.changes)
        revisions = range(batch.first, batch.last + 1) if is_short else sorted(timeline.changes)
        due = [
            item
            for revision in revisions
            for item in timeline.changes.get(revision, {}).items()
            if batch.first <= revision <= batch.last and item[0] in span
        ]
    for key, change in due:
        if (change.revision, key) not in delivered:
            statement = (
                f"{describe_change(change)}, but {name_operation(batch.watch)} went on to revision {batch.last} "
                "without delivering that event."
            )
            yield Violation("watch-missing-event", statement, (change.source, batch.previous, batch.watch))


def _omitted_keys(timeline: Timeline) -> Iterator[Violation]:
    """A range must list each key that was put and cannot have been deleted since."""
    live: list[SortKey] = []
    revisions = iter(sorted(timeline.changes))
    revision = next(revisions, None)
    for listing in timeline.listings:
        while revision is not None and revision <= listing.revision:
            for key, change in timeline.changes[revision].items():
                _remove(live, key)
                if change.is_put:
                    insort(live, key)
            revision = next(revisions, None)
        for key in live[bisect_left(live, listing.span.low) : bisect_left(live, listing.span.high)]:
            last = None if key in listing.keys else timeline.last_change(key, listing.revision)
            if last is None:
                continue
            if timeline.unplaced.may_delete(key) and timeline.has_room(last.revision, listing.revision):
                _remove(live, key)
                continue
            statement = (
                f"{describe_change(last)} and not deleted, but {name_operation(listing.source)} omits it at revision "
                f"{listing.revision}."
            )
            yield Violation("lost-write", statement, (last.source, listing.source))


def _remove(keys: list[SortKey], key: SortKey) -> None:
    del keys[bisect_left(keys, key) : bisect_right(keys, key)]


def _false_claims(claims: Sequence[tuple[SortKey, Claim]], timeline: Timeline) -> Iterator[Violation]:
    """A claim must fit the last known change of its key, unless an unplaced write may have come after that."""
    unwritten = []
    for key, claim in claims:
        last = timeline.last_change(key, claim.revision)
        if _holds_after(claim, last) is not claim.is_denied:
            continue
        value = claim.fields.get("value")
        is_absence = describe_fields(claim.fields) == "no value"
        if is_absence and not claim.is_denied:
            may_change = timeline.unplaced.may_delete(key)
        elif value is not None and not claim.is_denied:
            may_change = bool(timeline.unplaced.puts(key, value))
        else:
            may_change = bool(timeline.unplaced.puts(key)) or (not is_absence and timeline.unplaced.may_delete(key))
        if may_change and timeline.has_room(last.revision if last else 0, claim.revision):
            continue
        if last is None:
            statement = f"{_describe_claim(claim)}, but no operation had written it by then."
            unwritten.append(Violation("thin-air-read", statement, (claim.source,)))
        else:
            statement = f"{_describe_claim(claim)}, but {describe_change(last)} and not changed in between."
            yield Violation("impossible-result", statement, (last.source, claim.source))
    yield from unwritten


def _holds_after(claim: Claim, last: Change | None) -> bool | None:
    """Return whether the key has the claimed fields right after `last`, or None if that is unknown."""
    known: dict[str, object] = {"value": None, "mod_revision": 0, "create_revision": 0, "version": 0}
    if last is not None and last.is_put:
        if claim.fields.get("version") == 0 or claim.fields.get("create_revision") == 0:
            return False
        known = {"mod_revision": last.revision} | ({} if isinstance(last.value, Missing) else {"value": last.value})
    if any(name in known and not same(known[name], value) for name, value in claim.fields.items()):
        return False
    return True if known.keys() >= claim.fields.keys() else None


def _unwritten_values(timeline: Timeline) -> Iterator[Violation]:
    writers: Writers = timeline.unplaced
    for revision in sorted(timeline.changes.keys() - timeline.exact):
        for key, change in timeline.changes[revision].items():
            if not (writers.puts(key, change.value) if change.is_put else writers.may_delete(key)):
                statement = (
                    f"according to {name_operation(change.source)}, {describe_change(change)}, but no operation can "
                    "have done that."
                )
                yield Violation("thin-air-read", statement, (change.source,))


def _unexplained_revisions(operations: Sequence[StoreOperation]) -> Iterator[Violation]:
    """The revision cannot rise by more than the number of writes that have been invoked."""
    known = [each for each in operations if each.revision is not None and not each.is_watch]
    if not known:
        return
    lowest = min(known, key=lambda each: each.latest_start)
    invoked = [each.operation.began for each in operations if each.writes is not False]
    for each in operations:
        writes = bisect_left(invoked, each.ended)
        if each.revision is not None and each.revision - lowest.latest_start > writes:
            statement = (
                f"{name_operation(each)} returned revision {each.revision}, but the store was once at revision "
                f"{lowest.latest_start} or below, and only {writes:,} write{'' if writes == 1 else 's'} had been invoked."
            )
            yield Violation("revision-gap", statement, (lowest, each))
