"""The random calls that `upheld generate` and `exercise` make to a versioned store."""

from __future__ import annotations

from ....histories.values import Value, freeze
from ...model import Call
from .requests import sort_key
from .sorted_map import lookup
from .state import ABSENT, Store


def random_call(bits: int, key: Value, number: int, store: Store | None) -> Call:
    """Return a call that is valid in every state. With the current state, it uses recent revisions."""
    choice, small = bits & 31, bits >> 5 & 3
    latest = store.latest if isinstance(store, Store) else None
    recent = max(latest.revision - small, 1) if latest and latest.parent else 1 + (bits >> 5 & 15)
    entry = lookup(latest.entries if latest else None, sort_key(key), ABSENT)
    condition = {"mod_revision": entry.mod_revision} if entry.version and small else {"version": small}
    put = {"f": "put", "key": key, "value": number}
    calls: tuple[tuple[int, str, object], ...] = (
        (6, "put", {"value": number}),
        (9, "put", {"value": number, "if": condition}),
        (10, "put", {"value": number, "lease": 1 + small % 2}),
        (13, "txn", {"if": [{"key": key, **condition}], "then": [put], "else": [{"f": "get", "key": key}]}),
        (15, "delete", None),
        (16, "grant", {"lease": 1 + small % 2}),
        (17, "revoke", {"lease": 1 + small % 2}),
        (18, "compact", {"revision": max(recent - 2, 1)}),
        (20, "watch", {"revision": recent if latest and latest.parent else None}),
        (23, "range", {"limit": small}),
        (25, "get", {"revision": recent}),
        (32, "get", None),
    )
    action, argument = next((action, argument) for limit, action, argument in calls if choice < limit)
    return Call(action, key, freeze(argument))
