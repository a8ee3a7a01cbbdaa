"""The sequential semantics of `versioned-kv`. They follow etcd's key-value, lease and watch APIs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import islice
from typing import Any, Final, TypeAlias

from msgspec.structs import replace

from ....histories.values import Map, Value, same
from .requests import AFTER_LAST_KEY, FIRST_KEY, Request, SortKey, Step, sort_key
from .results import Difference, Response, find_difference
from .sorted_map import lookup, rank, values_between, with_item, without
from .state import ABSENT, Entry, Snapshot, Store

Outcome: TypeAlias = tuple[Store, Response]

COMPACTED: Final = {"error": "compacted"}
FUTURE_REVISION: Final = {"error": "future-revision"}
LEASE_NOT_FOUND: Final = {"error": "lease-not-found"}
_NO_LEASE: Final = object()


def execute(store: Store, request: Request) -> Outcome:
    """Return the next state and the complete response. A watch delivers all events up to the current revision."""
    match request.action:
        case "watch":
            start = _watch_start(store, request) or store.latest.revision + 1
            return _deliver(store, request, start, store.latest.revision)
        case "grant" | "revoke" | "compact":
            store, response = _administer(store, request)
        case _:
            store, response = _transact(store, request)
    return store, {**response, "revision": store.latest.revision}


def verify(store: Store, request: Request, recorded: Mapping[str, Value]) -> Store | Difference:
    """Return the next state if the request can return `recorded`, or else the first field that is wrong."""
    if request.action == "watch":
        return _verify_watch(store, request, recorded)
    after, response = execute(store, request)
    if response.get("error") != recorded.get("error"):
        return Difference(("error",), response.get("error"), recorded.get("error"))
    if request.action != "txn" and response.get("succeeded") is False and "succeeded" not in recorded:
        return Difference(("succeeded",), expected=False, recorded=True)
    return find_difference(response, recorded) or after


def entry_fields(entry: Entry) -> Response:
    """Return an entry in the form of a response."""
    return {
        "key": entry.key,
        "value": entry.value,
        "mod_revision": entry.mod_revision,
        "create_revision": entry.create_revision,
        "version": entry.version,
    }


def has_fields(entry: Entry, expected: Mapping[str, Value]) -> bool:
    """Return whether an entry has all the expected properties."""
    return all(same(getattr(entry, name), value) for name, value in expected.items())


class _Transaction:
    """The steps of one request. All their writes share the next revision."""

    def __init__(self, store: Store) -> None:
        self._store, self._entries, self._leases = store, store.latest.entries, store.leases
        self._changes: dict[SortKey, tuple[Entry, Entry]] = {}
        self._revision = store.latest.revision + 1

    def run(self, step: Step) -> Response:
        span = step.span
        entries = self._store.latest.at(step.revision).entries if step.revision else self._entries
        if step.action == "range":
            found = [*map(entry_fields, islice(values_between(entries, span.low, span.high), step.limit or None))]
            is_cut = step.limit and len(found) == step.limit
            count = rank(entries, span.high) - rank(entries, span.low) if is_cut else len(found)
            return {"entries": found, "count": count}
        if not span.is_single:
            deleted = list(values_between(entries, span.low, span.high))
            for each in deleted:
                self.delete(each)
            return {"deleted": len(deleted)}
        entry = lookup(entries, span.low, ABSENT)
        if step.action == "get":
            return {**entry_fields(entry), "key": step.key, "count": min(entry.version, 1)}
        if step.action == "put":
            self._put(step, entry)
            return {"previous": entry.value}
        if entry.version:
            self.delete(entry)
        return {"deleted": min(entry.version, 1), "previous": entry.value}

    def _put(self, step: Step, old: Entry) -> None:
        key, revision = step.span.low, self._revision
        new = Entry(step.key, step.value, revision, old.create_revision or revision, old.version + 1, step.lease)
        self._entries = with_item(self._entries, key, new)
        self._record(key, old, new)
        if step.lease is not None:
            lease = sort_key(step.lease)
            self._leases = with_item(self._leases, lease, with_item(lookup(self._leases, lease), key, key))

    def delete(self, old: Entry) -> None:
        key = sort_key(old.key)
        self._entries = without(self._entries, key)
        self._record(key, old, Entry(old.key))

    def _record(self, key: SortKey, old: Entry, new: Entry) -> None:
        self._changes[key] = (self._changes[key][0] if key in self._changes else old, new)

    def commit(self) -> Store:
        if not self._changes:
            return self._store
        latest = Snapshot(self._revision, self._entries, self._changes, self._store.latest)
        return replace(self._store, latest=latest, leases=self._leases)


def _transact(store: Store, request: Request) -> Outcome:
    entries = store.latest.entries
    succeeded = all(
        has_fields(lookup(entries, sort_key(each.key), ABSENT), each.expected) for each in request.conditions
    )
    steps = request.then if succeeded else request.otherwise
    for step in steps:
        if step.revision > store.latest.revision:
            return store, FUTURE_REVISION
        if 0 < step.revision < store.compacted:
            return store, COMPACTED
        if step.lease is not None and lookup(store.leases, sort_key(step.lease), _NO_LEASE) is _NO_LEASE:
            return store, LEASE_NOT_FOUND
    transaction = _Transaction(store)
    results = [transaction.run(step) for step in steps]
    if request.action == "txn":
        return transaction.commit(), {"succeeded": succeeded, "results": results}
    if request.action in {"get", "range"} and succeeded:
        return store, results[0]
    if succeeded:
        return transaction.commit(), {"succeeded": True, **results[0]}
    current = lookup(entries, request.then[0].span.low, ABSENT)
    return store, {
        "succeeded": False,
        "previous": current.value,
        **({"deleted": 0} if request.action == "delete" else {}),
    }


def _administer(store: Store, request: Request) -> Outcome:
    if request.action == "compact":
        if request.revision <= store.compacted:
            return store, COMPACTED
        if request.revision > store.latest.revision:
            return store, FUTURE_REVISION
        return replace(store, compacted=request.revision), {}
    lease = sort_key(request.lease)
    keys = lookup(store.leases, lease)
    if request.action == "grant":
        return replace(store, leases=with_item(store.leases, lease, keys)), {}
    transaction = _Transaction(replace(store, leases=without(store.leases, lease)))
    for key in values_between(keys, FIRST_KEY, AFTER_LAST_KEY):
        entry = lookup(store.latest.entries, key, ABSENT)
        if entry.version and same(entry.lease, request.lease):
            transaction.delete(entry)
    return transaction.commit(), {}


# --- watches


def _delivered(store: Store, request: Request) -> int:
    revision: int = 0 if request.stream is None else lookup(store.delivered, sort_key(request.stream), 0)
    return revision


def _watch_start(store: Store, request: Request) -> int:
    """Return the first revision that a watch must deliver, or 0 if it may begin anywhere."""
    delivered = _delivered(store, request)
    return max(request.revision, delivered + 1 if delivered else 0)


def _deliver(store: Store, request: Request, start: int, end: int) -> Outcome:
    events = [
        _event(snapshot.revision, *snapshot.changes[key])
        for snapshot in reversed(list(store.latest.at(end).back_to(start)))
        for key in sorted(snapshot.changes)
        if key in request.span
    ]
    if request.stream is not None and end > _delivered(store, request):
        store = replace(store, delivered=with_item(store.delivered, sort_key(request.stream), end))
    return store, {"events": events, "progress": end}


def _event(revision: int, old: Entry, new: Entry) -> Response:
    return {
        "type": "put" if new.version else "delete",
        "key": new.key,
        "value": new.value,
        "revision": revision,
        "version": new.version,
        "created": bool(new.version and not old.version),
        "previous": {**entry_fields(old), "key": new.key} if old.version else None,
    }


def _verify_watch(store: Store, request: Request, recorded: Mapping[str, Any]) -> Store | Difference:
    """Verify that the events are all those from the start of the watch up to its last event or its `progress`."""
    events, current = recorded.get("events") or (), store.latest.revision
    if not isinstance(events, tuple) or not all(isinstance(each, Map | dict) for each in events):
        return Difference(("events",), [], events)
    revisions = [each.get("revision") for each in events]
    if any(type(each) is not int for each in revisions) or revisions != sorted(revisions):
        return Difference(("events",), "in the order of their revisions", tuple(revisions))
    last = max((0, *revisions))
    if last > current:
        return Difference(("events", len(events) - 1, "revision"), f"at most {current}", last)
    for name, least in (("revision", last), ("progress", max(last, _delivered(store, request)))):
        value = recorded.get(name)
        if value is not None and (type(value) is not int or not least <= value <= current):
            return Difference((name,), f"from {least} to {current}", value)
    end = max(last, recorded.get("progress") or 0)
    start = _watch_start(store, request) or (revisions[0] if revisions else end + 1)
    after, response = _deliver(store, request, start, end)
    return find_difference({"events": response["events"]}, {"events": _by_key_within_revisions(events)}) or after


def _by_key_within_revisions(events: Sequence[Any]) -> tuple[Value, ...]:
    return tuple(sorted(events, key=lambda each: (each["revision"], sort_key(each.get("key")))))
