"""The explanation of a search that found no linearization: the first operation that cannot be placed, and why."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import accumulate
from operator import getitem
from typing import Final

from ...specs.objects.versioned.execution import execute, verify
from ...specs.objects.versioned.requests import SortKey, sort_key
from ...specs.objects.versioned.results import Difference
from ...specs.objects.versioned.state import Store
from .operations import StoreOperation
from .rules import describe_change
from .search import Configuration, Search
from .timeline import Timeline
from .violation import Violation, name_operation, quote

KEYS_SHOWN_MAX: Final = 3


def explain_dead_end(search: Search, timeline: Timeline) -> Violation:
    """Return the violation at the furthest point that the search reached."""
    furthest = search.furthest
    assert furthest is not None, "a search that fails has visited a configuration"
    store, revision = furthest.store, furthest.store.latest.revision
    caveat = (
        " No other placement of the indeterminate operations explains the history either." if search.has_choices else ""
    )
    creators = _creators(furthest)
    for each in sorted(furthest.waiting, key=lambda each: (each.latest_start, each.ended)):
        is_due = search.due[each] <= revision if each.is_watch else (each.revision or 0) <= revision + bool(each.writes)
        is_next = each.writes is None and each.revision == revision + 1
        difference = verify(store, each.request, each.result or {}) if is_due or is_next else None
        if isinstance(difference, Difference):
            path = "".join(f"[{part}]" if isinstance(part, int) else f".{part}" for part in difference.path).lstrip(".")
            statement = (
                f"at revision {revision}, {name_operation(each)} must return {path} {quote(difference.expected)}; "
                f"it returned {quote(difference.recorded)}.{caveat}"
            )
            causes = [*_causes(each, difference, furthest, creators)] or [creators.get(revision)]
            return Violation("watch-wrong-event" if each.is_watch else "impossible-result", statement, (*causes, each))
    if changes := timeline.changes.get(revision + 1):
        change = next(iter(changes.values()))
        statement = (
            f"according to {name_operation(change.source)}, {describe_change(change)}, but no operation can have done "
            f"that at revision {revision}.{caveat}"
        )
        last = timeline.last_change(sort_key(change.key), revision)
        writers = timeline.unplaced.puts(sort_key(change.key), change.value)[:KEYS_SHOWN_MAX] if change.is_put else ()
        first_due = min(furthest.waiting, key=lambda each: each.ended)
        return Violation(
            "impossible-write", statement, (last.source if last else None, *writers, change.source, first_due)
        )
    each = min(furthest.waiting, key=lambda each: each.ended)
    statement = (
        f"{name_operation(each)} returned revision {each.revision}, but no operation can have created revision "
        f"{revision + 1} by then.{caveat}"
    )
    return Violation("revision-gap", statement, (creators.get(revision), each))


def _creators(furthest: Configuration) -> dict[int, StoreOperation]:
    """Return the operation that created each revision."""
    start = furthest.store.latest.at(0)
    store, creators = Store(start), dict[int, StoreOperation]()
    for each in furthest.operations():
        if not each.is_read_only:
            store, _ = execute(store, each.request)
            if store.latest is not start:
                creators.setdefault(store.latest.revision, each)
    return creators


def _causes(
    each: StoreOperation, difference: Difference, furthest: Configuration, creators: Mapping[int, StoreOperation]
) -> Iterator[StoreOperation | None]:
    """Yield the operations that determine the field that differs: the last writes of its keys, or the compaction."""
    request, latest = each.request, furthest.store.latest
    if difference.path == ("error",) or request.action == "revoke":
        leases = [request.lease, *(step.lease for step in each.possible_writes())]
        for other in reversed(furthest.operations()):
            if other.request.action in {"grant", "revoke"} and other.request.lease in leases:
                yield other
                break
            if other.request.action == "compact" and other.request.revision == furthest.store.compacted:
                yield other
                break
    records = [difference.expected, difference.recorded]
    records += accumulate(difference.path[:-1], getitem, initial=each.result)
    records = [record for record in records if isinstance(record, dict) and "key" in record]
    keys: list[SortKey] = [sort_key(record["key"]) for record in records]
    keys += [sort_key(condition.key) for condition in request.conditions]
    keys += [step.span.low for step in (*request.then, *request.otherwise) if step.span.is_single]
    revisions = [record["revision"] for record in records if each.is_watch]
    shown = latest.at(max(revisions, default=0) or next((step.revision for step in request.then), 0) or latest.revision)
    for key in list(dict.fromkeys(keys))[:KEYS_SHOWN_MAX]:
        yield next((creators[snapshot.revision] for snapshot in shown.back_to(0) if key in snapshot.changes), None)
