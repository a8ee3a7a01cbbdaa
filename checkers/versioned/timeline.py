"""What the results of a history say about each key at each revision, whatever the order of its operations."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

import msgspec

from ...histories.event import MISSING, Missing
from ...histories.values import Value, identity, same
from ...specs.objects.versioned.requests import ENTRY_FIELDS, SortKey, Span, Step, sort_key
from .operations import StoreOperation
from .streams import events_of

IS_ABSENT: Final[Mapping[str, Value]] = {"mod_revision": 0}


class Change(msgspec.Struct, gc=False):
    """A put or delete of a key at a revision. `value` is MISSING if `source`, which shows the change, does not say."""

    key: Value
    revision: int
    is_put: bool
    value: Value | Missing
    source: StoreOperation

    def agrees(self, *, is_put: bool, value: Value | Missing) -> bool:
        """Return whether another account of the same change is consistent with this one."""
        is_unknown = isinstance(value, Missing) or isinstance(self.value, Missing)
        return self.is_put == is_put and (not is_put or is_unknown or same(self.value, value))


class Claim(msgspec.Struct, gc=False):
    """A statement by `source` that `key` had all of `fields` at `revision`, or, if `is_denied`, not all of them."""

    key: Value
    revision: int
    fields: Mapping[str, Value]
    source: StoreOperation
    is_denied: bool = False


class Listing(msgspec.Struct, gc=False):
    """A statement by `source` that `keys` were the only keys in `span` at `revision`."""

    revision: int
    span: Span
    keys: frozenset[SortKey]
    source: StoreOperation


class Writers:
    """An index of operations by the keys and values that they may write. Each list is in invocation order.

    Attributes:
        all: The operations.
        deleting_many: Those that may delete keys that their request does not name: revokes and range deletes.
    """

    def __init__(self, operations: Sequence[StoreOperation]) -> None:
        self.all = operations
        self.deleting_many: list[StoreOperation] = []
        self._by_write: dict[tuple[Any, ...], list[StoreOperation]] = {}
        for each in operations:
            steps = list(each.possible_writes())
            if each.request.action == "revoke" or not all(step.span.is_single for step in steps):
                self.deleting_many.append(each)
            names: list[tuple[Any, ...]] = [(step.span.low, step.action) for step in steps if step.span.is_single]
            names += [(step.span.low, "put", identity(step.value)) for step in steps if step.action == "put"]
            for name in dict.fromkeys(names):
                self._by_write.setdefault(name, []).append(each)

    def puts(self, key: SortKey, value: Value | Missing = MISSING) -> Sequence[StoreOperation]:
        """Return the operations that may put `value`, or any value, into `key`."""
        return self._by_write.get((key, "put") if isinstance(value, Missing) else (key, "put", identity(value)), ())

    def deletes(self, key: SortKey) -> Sequence[StoreOperation]:
        """Return the operations that name `key` in a delete."""
        return self._by_write.get((key, "delete"), ())

    def may_delete(self, key: SortKey) -> bool:
        """Return whether some operation may delete `key`."""
        return bool(self.deleting_many or self.deletes(key))


class Timeline:
    """The changes and claims of a history.

    Attributes:
        owners: The completed operation that created each revision, where it returned that revision.
        exact: The revisions whose changes are all known from their owner.
        changes: The known changes, by revision and key.
        conflicts: Pairs of accounts of one change that disagree.
        claims: The claims about each key, in the order of their revisions.
        listings: The listings, in the order of their revisions.
        unplaced: The operations that may have made changes beyond those of the exact revisions.
    """

    def __init__(self, operations: Sequence[StoreOperation]) -> None:
        self.owners: dict[int, StoreOperation] = {}
        self.exact: set[int] = set()
        self.changes: dict[int, dict[SortKey, Change]] = {}
        self.conflicts: list[tuple[Change, Change]] = []
        self.claims: dict[SortKey, list[Claim]] = {}
        self.listings: list[Listing] = []
        self.unplaced = Writers([each for each in operations if each.writes is not False and not self._add_owner(each)])
        for each in operations:
            if each.is_watch:
                self._add_events(each)
            else:
                self._add_observations(each)
        for claims in self.claims.values():
            claims.sort(key=lambda claim: claim.revision)
        self.listings.sort(key=lambda listing: listing.revision)
        self._exact = sorted(self.exact)
        self._by_key: dict[SortKey, list[Change]] = {}
        for revision in sorted(self.changes):
            for key, change in self.changes[revision].items():
                self._by_key.setdefault(key, []).append(change)

    def last_change(self, key: SortKey, revision: int) -> Change | None:
        """Return the last known change of `key` at or before `revision`."""
        changes = self._by_key.get(key, ())
        position = bisect_right(changes, revision, key=lambda change: change.revision)
        return changes[position - 1] if position else None

    def changes_from(self, key: SortKey, revision: int) -> Iterator[Change]:
        """Yield the known changes of `key` from `revision` on."""
        return from_revision(self._by_key.get(key, ()), revision)

    def has_room(self, after: int, until: int) -> bool:
        """Return whether a revision after `after`, up to `until`, may hold a change that is not known."""
        return bisect_right(self._exact, until) - bisect_right(self._exact, after) < until - after

    def _add_owner(self, each: StoreOperation) -> bool:
        """Add the changes of a write that returned its revision, and return whether they are all known."""
        if not each.writes or each.revision is None or self.owners.setdefault(each.revision, each) is not each:
            return False
        writes = [(step, result) for step, result in each.steps if step.action in {"put", "delete"}]
        if len({step.span.low for step, _ in writes if step.span.is_single}) < len(writes):
            return False
        for step, result in writes:
            if step.action == "put" or result.get("deleted"):
                self._add_change(Change(step.key, each.revision, step.action == "put", step.value, each))
        if any(step.action == "delete" and "deleted" not in result for step, result in writes):
            return False
        self.exact.add(each.revision)
        return True

    def _add_change(self, change: Change) -> None:
        known = self.changes.setdefault(change.revision, {}).setdefault(sort_key(change.key), change)
        if known is change:
            return
        if not known.agrees(is_put=change.is_put, value=change.value):
            self.conflicts.append((known, change))
        elif isinstance(known.value, Missing):
            known.value, known.source = change.value, change.source

    def _add_claim(
        self, key: Value, revision: int | None, fields: Mapping[str, Any], source: StoreOperation, *, holds: bool = True
    ) -> None:
        if not ENTRY_FIELDS.issuperset(fields):
            fields = {name: value for name, value in fields.items() if name in ENTRY_FIELDS}
        if holds and fields.get("mod_revision"):
            self._add_change(Change(key, fields["mod_revision"], True, fields.get("value", MISSING), source))
        if revision is not None and fields:
            self.claims.setdefault(sort_key(key), []).append(Claim(key, revision, fields, source, not holds))

    def _add_events(self, watch: StoreOperation) -> None:
        for event in events_of(watch):
            key, revision, is_put = event["key"], event["revision"], event["type"] == "put"
            self._add_change(Change(key, revision, is_put, event.get("value", MISSING), watch))
            if "previous" in event:
                self._add_claim(key, revision - 1, IS_ABSENT if event["previous"] is None else event["previous"], watch)
            if is_put and isinstance(event.get("created"), bool):
                self._add_claim(key, revision - 1, IS_ABSENT, watch, holds=event["created"])

    def _add_observations(self, each: StoreOperation) -> None:
        before = None if each.revision is None or each.writes is None else each.latest_start
        conditions = each.request.conditions
        if each.succeeded or (each.succeeded is False and len(conditions) == 1):
            for condition in conditions:
                self._add_claim(condition.key, before, condition.expected, each, holds=bool(each.succeeded))
        written: list[Span] = []
        for step, result in each.steps:
            if not any(span.low < step.span.high and step.span.low < span.high for span in written):
                self._add_step(step, result, step.revision or before, each)
            if step.action in {"put", "delete"}:
                written.append(step.span)

    def _add_step(self, step: Step, result: Mapping[str, Any], revision: int | None, each: StoreOperation) -> None:
        if step.action == "get":
            self._add_claim(step.key, revision, result, each)
        elif step.action == "range" and "entries" in result:
            for entry in result["entries"]:
                if "key" in entry:
                    self._add_claim(entry["key"], revision, entry, each)
            if revision is not None and all("key" in entry for entry in result["entries"]):
                keys = frozenset(sort_key(entry["key"]) for entry in result["entries"])
                is_cut = 0 < step.limit <= len(keys)
                span = Span(step.span.low, min(max(keys), step.span.high)) if is_cut else step.span
                self.listings.append(Listing(revision, span, keys, each))
        elif step.span.is_single:
            if "previous" in result:
                self._add_claim(step.key, revision, {"value": result["previous"]}, each)
            if "deleted" in result:
                self._add_claim(step.key, revision, IS_ABSENT, each, holds=not result["deleted"])


def from_revision(items: Sequence[Any], revision: int) -> Iterator[Any]:
    """Yield those of the sorted changes, claims or listings whose revision is at least `revision`."""
    return map(items.__getitem__, range(bisect_left(items, revision, key=lambda item: item.revision), len(items)))
