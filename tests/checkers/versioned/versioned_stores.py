"""A store with revisions that copies all its keys at each write, and seeded histories of it. It can have one bug."""

from __future__ import annotations

from functools import cache
from random import Random
from typing import Any

from upheld.checkers.linearizability.prepare import result_of
from upheld.histories.event import MISSING, Event, Kind, Operation
from upheld.histories.header import Header
from upheld.histories.history import History
from upheld.histories.values import freeze
from upheld.specs.model import Call

BUGS = (
    "ignores conditions",
    "stale reads",
    "reuses a revision",
    "skips a revision",
    "half a transaction",
    "wrong branch",
    "counts absent keys",
    "counts only the page",
    "keeps leased keys",
    "reads compacted revisions",
    "version survives delete",
    "drops events",
    "repeats events",
    "wrong previous value",
    "early progress",
)
ABSENT = {"value": None, "mod_revision": 0, "version": 0}


class Store:
    def __init__(self, rng: Random, bug: str = "") -> None:
        self.rng, self.bug = rng, bug
        self.revisions: list[dict[str, Any]] = [{}, {}]
        self.leases: set[int] = set()
        self.compacted, self.cursors, self.versions = -1, dict[Any, int](), dict[str, int]()

    @property
    def revision(self) -> int:
        return len(self.revisions) - 1

    def has(self, bug: str) -> bool:
        return self.bug == bug and self.rng.random() < 0.5

    def call(self, action: str, key: Any, argument: dict[str, Any]) -> dict[str, Any]:
        if action == "watch":
            return self.watch(key, argument)
        keys, at = dict(self.revisions[-1]), argument.get("revision", 0)
        result: dict[str, Any] = {}
        if at > self.revision:
            return {"error": "future-revision"}
        if action == "compact":
            if at <= self.compacted:
                return {"error": "compacted"}
            self.compacted = at
        elif action == "grant":
            self.leases.add(argument["lease"])
        elif action == "revoke":
            self.leases.discard(argument["lease"])
            keys = {k: v for k, v in keys.items() if v["lease"] != argument["lease"] or self.has("keeps leased keys")}
        elif action == "txn":
            holds = self.has("ignores conditions") or all(
                keys.get(each["key"], ABSENT)[name] == each[name]
                for each in argument["if"]
                for name in each.keys() - {"key"}
            )
            steps = argument["then" if holds != self.has("wrong branch") else "else"]
            result = {"succeeded": holds, "results": [self.step(keys, each["f"], each["key"], each) for each in steps]}
            if len(steps) > 1 and self.has("half a transaction"):
                keys = dict(self.revisions[-1])
                self.step(keys, steps[0]["f"], steps[0]["key"], steps[0])
        elif 0 < at < self.compacted and not self.has("reads compacted revisions"):
            return {"error": "compacted"}
        elif argument.get("lease") not in {None, *self.leases}:
            return {"error": "lease-not-found"}
        elif action in {"get", "range"}:
            at = at or max(self.revision - 2 * self.has("stale reads"), 1)
            result = self.step(self.revisions[at], action, key, argument)
        else:
            result = self.step(keys, action, key, argument)
        if keys != self.revisions[-1]:
            self.revisions += [keys] * (1 + self.has("skips a revision"))
            return result | {"revision": self.revision - self.has("reuses a revision")}
        return result | {"revision": self.revision}

    def step(self, keys: dict[str, Any], action: str, key: str, fields: dict[str, Any]) -> dict[str, Any]:
        if action == "get":
            return shown(keys.get(key, ABSENT))
        if action == "range":
            found = [{"key": each, **shown(keys[each])} for each in sorted(keys) if each >= key]
            page = found[: fields.get("limit") or None]
            return {"entries": page, "count": len(page if self.has("counts only the page") else found)}
        if action == "delete":
            return {"deleted": int(keys.pop(key, None) is not None or self.has("counts absent keys"))}
        version = (
            self.versions.get(key, 0) if self.bug == "version survives delete" else keys.get(key, ABSENT)["version"]
        )
        self.versions[key] = version + 1
        keys[key] = {
            "value": fields["value"],
            "mod_revision": self.revision + 1,
            "version": version + 1,
            "lease": fields.get("lease"),
        }
        return {}

    def watch(self, key: str, argument: dict[str, Any]) -> dict[str, Any]:
        first = self.cursors.get(argument["stream"], argument["revision"]) - self.has("repeats events")
        last = self.rng.randint(min(first, self.revision), self.revision)
        events = []
        for revision in range(max(first, 2), last + 1):
            old, new = self.revisions[revision - 1 : revision + 1]
            for each in sorted(old.keys() | new.keys()):
                if (
                    old.get(each) != new.get(each)
                    and (argument["prefix"] or each == key)
                    and not self.has("drops events")
                ):
                    previous = (new if self.has("wrong previous value") else old).get(each)
                    event = {"type": "put", "value": new[each]["value"]} if each in new else {"type": "delete"}
                    more = {"created": each not in old, "previous": previous and shown(previous)}
                    events.append({**event, "key": each, "revision": revision, **more})
        last += last < self.revision and self.has("early progress")
        self.cursors[argument["stream"]] = max(first, last + 1)
        return {"events": events, "progress": last}


def shown(entry: dict[str, Any]) -> dict[str, Any]:
    return {name: entry[name] for name in ABSENT}


def random_request(rng: Random, store: Store, keys: int, value: Any, client: int) -> tuple[str, Any, dict[str, Any]]:
    key, other = (f"k{each}" for each in rng.sample(range(keys), 2))
    recent = max(store.revision - rng.randrange(-1, 5), 1)
    field = rng.choice(("mod_revision", "version", "value"))
    condition = {"key": key, field: store.revisions[min(recent, store.revision)].get(key, ABSENT)[field]}
    second = rng.choice(({"f": "put", "key": other, "value": value}, {"f": "delete", "key": other}))
    then = [{"f": "put", "key": key, "value": value}, second]
    requests: list[tuple[int, str, Any, dict[str, Any]]] = [
        (4, "put", key, {"value": value}),
        (2, "put", key, {"value": value, "lease": 1}),
        (4, "txn", None, {"if": [condition], "then": then, "else": [{"f": "get", "key": key}]}),
        (2, "delete", key, {}),
        (4, "get", key, {}),
        (2, "get", key, {"revision": recent}),
        (2, "range", key, {"limit": rng.randint(1, 3)}),
        (1, "grant", None, {"lease": 1}),
        (1, "revoke", None, {"lease": 1}),
        (1, "compact", None, {"revision": recent}),
        (3, "watch", "k0" if client % 2 else "", {"prefix": not client % 2, "revision": 1, "stream": client}),
    ]
    return rng.choices(requests, [each[0] for each in requests])[0][1:]


def store_history(
    seed: int,
    operations: int,
    *,
    bug: str = "",
    clients: int = 3,
    keys: int = 3,
    timeouts: float = 0.1,
    values: int = 0,
    watches: bool = True,
) -> History:
    """Return a history in which each operation takes effect at a random time while it is open."""
    rng = Random(seed)
    store, events, processes = Store(rng, bug), list[Event](), list(range(clients))
    calls: dict[int, list[Any]] = {}
    invoked = 0
    while calls or invoked < operations:
        client = rng.randrange(clients)
        if client not in calls:
            action, key, argument = random_request(
                rng, store, keys, rng.randrange(values) if values else invoked, client
            )
            if invoked < operations and (watches or action != "watch"):
                invoked, calls[client] = invoked + 1, [action, key, argument, None]
                events.append(
                    Event(process=processes[client], kind=Kind.INVOKE, action=action, key=key, value=freeze(argument))
                )
            continue
        action, key, argument, result = calls[client]
        if action != "watch" and rng.random() < timeouts / 2:
            kind, result = Kind.INFO, MISSING
        elif result is None:
            calls[client][3] = store.call(action, key, argument)
            continue
        else:
            kind, result = Kind.OK, freeze(result)
        events.append(Event(process=processes[client], kind=kind, action=action, key=key, value=result))
        processes[client] += clients * (kind is Kind.INFO)
        del calls[client]
    return History.of_events(events, header=Header(model="versioned-kv", initial=1))


# --- a store with a version or tag per key, whose histories keep the versions in extra fields

KEY_BUGS = ("ignores conditions", "refuses at random", "stale reads", "loses writes")
FIELDS = {
    "counter": ("expected_version", "version"),
    "increasing": ("expected_version", "version"),
    "revision": ("expected_revision", "revision"),
    "opaque": ("if_match", "etag"),
    "previous": ("", ""),
}


def key_history(
    seed: int,
    operations: int,
    style: str,
    *,
    bug: str = "",
    clients: int = 3,
    keys: int = 2,
    timeouts: float = 0.1,
    values: int = 0,
    deletes: bool = False,
) -> History:
    """Return a history of gets and conditional puts. A condition names a version that some result has shown."""
    rng, (condition_field, version_field) = Random(seed), FIELDS[style]
    past: dict[str, list[tuple[Any, Any]]] = {f"k{each}": [(None, 0)] for each in range(keys)}
    seen: dict[str, list[Any]] = {key: [] for key in past}
    events, processes, calls, invoked, revision = list[Event](), list(range(clients)), dict[int, list[Any]](), 0, 1

    def perform(action: str, key: str, value: Any, required: Any) -> tuple[Kind, Any, Any]:
        nonlocal revision
        has = {each: each == bug and rng.random() < 0.5 for each in KEY_BUGS}
        old, version = past[key][-min(len(past[key]), 1 + 2 * (has["stale reads"] and action == "get"))]
        if action == "get":
            return Kind.OK, old, version
        if required is not None and (
            has["refuses at random"] or (required != version and not has["ignores conditions"])
        ):
            return Kind.FAIL, MISSING, 0
        revision += old is not None or action == "put"
        numbers = {"increasing": 7 * revision, "revision": revision, "opaque": f'"{revision:x}z"'}
        new = numbers.get(style, len(past[key]) if not deletes else int(str(version).isdecimal() and version) + 1)
        past[key] += [(value, new if action == "put" else 0)] * (not has["loses writes"])
        return Kind.OK, old if style == "previous" else MISSING, new if action == "put" else 0

    while calls or invoked < operations:
        client = rng.randrange(clients)
        if client not in calls and invoked < operations:
            key, action = rng.choice(list(past)), rng.choice(("get", "get", "put", "put", "put", *["delete"] * deletes))
            value = f"v{rng.randrange(values) if values else invoked}" if action == "put" else None
            is_conditional = action == "put" and condition_field and seen[key] and rng.random() < 0.6
            required = rng.choice(seen[key][-2:]) if is_conditional else None
            invoked, calls[client] = invoked + 1, [action, key, value, required, None]
            extra: Any = freeze({} if required is None else {condition_field: required})
            events.append(
                Event(process=processes[client], kind=Kind.INVOKE, action=action, key=key, value=value, extra=extra)
            )
        elif client in calls:
            action, key, *_, outcome = calls[client]
            if rng.random() < timeouts / 2:
                outcome = Kind.INFO, MISSING, 0
            elif outcome is None:
                calls[client][-1] = perform(*calls[client][:-1])
                continue
            kind, result, version = outcome
            seen[key] += [version] * bool(version)
            extra = freeze({version_field: version} if version and version_field else {})
            error = "412" if kind is Kind.FAIL else None
            events.append(
                Event(
                    process=processes[client], kind=kind, action=action, key=key, value=result, error=error, extra=extra
                )
            )
            processes[client] += clients * (kind is Kind.INFO)
            del calls[client]
    return History.of_events(events)


def has_order(history: History, model: Any) -> bool:
    """Return whether the model accepts some order of the operations that respects real time, by trying all."""
    model = model.for_history(history) if hasattr(model, "for_history") else model

    @cache
    def can_finish(state: Any, remaining: frozenset[Operation]) -> bool:
        return all(each.is_pending for each in remaining) or any(
            can_finish(after, remaining - {each})
            for each in remaining
            if not any(other.precedes(each) for other in remaining)
            for after in model.accepts(
                state, Call(each.action, each.key, each.argument), result_of(history, model, each)
            )
        )

    parts = [history] if hasattr(model, "shard") else [part for _, part in history.by_key()]
    return all(
        can_finish(model.initial(), frozenset(each for each in part.operations if each.outcome is not Kind.FAIL))
        for part in parts
    )
