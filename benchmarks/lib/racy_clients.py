"""Clients of a dictionary, SQLite, Redis and PostgreSQL. Each has one race, and a version without it."""

from __future__ import annotations

import sqlite3
import threading
from collections.abc import Callable
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import Any

import psycopg
import redis

from upheld import Call

PERMITS = 2
LEASE_MS = 1000


def to_int(reply: bytes | None) -> int | None:
    return int(reply) if reply else None


def select(database: Any, key: str, suffix: str = "") -> int | None:
    rows = database.execute(f"SELECT value FROM kv WHERE name = '{key}' {suffix}").fetchall()
    return rows[0][0] if rows else None


def upsert(database: Any, key: str, value: int) -> None:
    database.execute(f"INSERT INTO kv VALUES ('{key}', {value}) ON CONFLICT (name) DO UPDATE SET value = {value}")


def apply(call: Call, load: Callable[[str], Any], save: Callable[[str, int], Any]) -> Any:
    """Perform a `get`, a `put`, or a `cas` that consists of both."""
    if call.action == "get":
        return load(call.key)
    if call.action == "put":
        save(call.key, call.argument)
        return None
    expected, new = call.argument
    if load(call.key) != expected:
        return False
    save(call.key, new)
    return True


class Session:
    """The connections of one client. Each method that takes a call is a client function."""

    def __init__(self, redis_port: int, postgres_port: int, file: Path, memory: dict, lock: threading.Lock) -> None:
        self.memory, self.lock, self.is_fixed = memory, lock, False
        self.redis = redis.Redis("127.0.0.1", redis_port)
        self.postgres = psycopg.connect(host="127.0.0.1", port=postgres_port, user="postgres", autocommit=True)
        self.sqlite = sqlite3.connect(file, isolation_level=None, check_same_thread=False)
        self.sqlite.executescript("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF")

    def reset(self, *, is_fixed: bool) -> None:
        self.is_fixed = is_fixed
        self.memory.clear()
        self.redis.flushdb()
        for database in (self.postgres, self.sqlite):
            database.execute("CREATE TABLE IF NOT EXISTS kv (name TEXT PRIMARY KEY, value INTEGER)")
            database.execute("DELETE FROM kv")

    def missing_lock(self) -> Any:
        """Return the lock that only the fixed client takes."""
        return self.lock if self.is_fixed else nullcontext()

    def redis_get(self, key: str) -> int | None:
        return to_int(self.redis.get(key))

    def dict_cas(self, call: Call) -> Any:
        with self.missing_lock():
            return apply(call, self.memory.get, self.memory.__setitem__)

    def sqlite_cas(self, call: Call) -> Any:
        with self.missing_lock():
            return apply(call, partial(select, self.sqlite), partial(upsert, self.sqlite))

    def redis_cas(self, call: Call) -> Any:
        with self.missing_lock():
            return apply(call, self.redis_get, self.redis.set)

    def first_insert(self, call: Call) -> Any:
        """A `cas` relies on a row lock, but the row may not exist yet."""
        with self.missing_lock(), self.postgres.transaction() if call.action == "cas" else nullcontext():
            return apply(call, partial(select, self.postgres, suffix="FOR UPDATE"), partial(upsert, self.postgres))

    def cache_aside(self, call: Call) -> Any:
        """After a miss, a reader may put an old value over the one that a writer has just cached."""
        if call.action == "put":
            with self.lock:
                upsert(self.postgres, call.key, call.argument)
                self.redis.set(call.key, call.argument)
            return None
        cached = self.redis.get(call.key)
        if cached is not None:
            return to_int(cached)
        with self.missing_lock():
            stored = select(self.postgres, call.key)
            self.redis.set(call.key, "" if stored is None else stored)
        return stored

    def increment(self, call: Call) -> Any:
        if call.action == "read":
            return self.redis_get("total") or 0
        if self.is_fixed:
            self.redis.incrby("total", call.argument)
        else:
            self.redis.set("total", (self.redis_get("total") or 0) + call.argument)
        return None

    def peek_then_remove(self, call: Call) -> Any:
        if call.action == "enqueue":
            self.redis.rpush("queue", call.argument)
            return None
        if self.is_fixed:
            return to_int(self.redis.lpop("queue"))
        first = self.redis.lindex("queue", 0)
        if first is not None:
            self.redis.lrem("queue", 1, first)
        return to_int(first)

    def check_then_lock(self, call: Call) -> Any:
        if call.action == "release":
            self.redis.delete("lock")
            return None
        return not self.redis.exists("lock") and bool(self.redis.set("lock", 1, nx=self.is_fixed))

    def expiring_lock(self, call: Call) -> Any:
        if call.action == "release":
            self.redis.delete("lock")
            return None
        return bool(self.redis.set("lock", 1, nx=True, px=None if self.is_fixed else LEASE_MS))

    def late_watch(self, call: Call) -> Any:
        """A `cas` watches the key only after it has read it."""
        if call.action != "cas":
            return apply(call, self.redis_get, self.redis.set)
        while True:
            with self.redis.pipeline() as transaction:
                if self.is_fixed:
                    transaction.watch(call.key)
                if self.redis_get(call.key) != call.argument[0]:
                    return False
                transaction.watch(call.key)
                transaction.multi()
                try:
                    return transaction.set(call.key, call.argument[1]).execute()[0]
                except redis.WatchError:
                    continue

    def delete_then_insert(self, call: Call) -> Any:
        """Readers can see the moment in which a replaced row is absent."""
        if call.action == "get":
            return select(self.sqlite, call.key)
        with self.lock:
            if not self.is_fixed:
                self.sqlite.execute("DELETE FROM kv WHERE name = ?", [call.key])
            return upsert(self.sqlite, call.key, call.argument)

    def late_offset(self, call: Call) -> Any:
        """An append takes its offset from the length of the log afterward."""
        log = self.memory.setdefault("log", [])
        if call.action == "read":
            return log[call.argument] if call.argument < len(log) else None
        with self.missing_lock():
            log.append(call.argument)
            return len(log) - 1

    def lazy_key_lock(self, call: Call) -> Any:
        """The first two users of a key can each create a lock for it."""
        with self.missing_lock():
            lock = self.memory.get(("lock", call.key))
            if lock is None:
                lock = self.memory["lock", call.key] = threading.Lock()
        with lock:
            return apply(call, self.redis_get, self.redis.set)

    def count_then_acquire(self, call: Call) -> Any:
        if call.action == "release":
            self.redis.decr("holders")
            return None
        with self.missing_lock():
            return (self.redis_get("holders") or 0) < PERMITS and bool(self.redis.incr("holders"))


CAS = {"model": "kv", "actions": ["get", "put", "cas"]}
GET_PUT = {"model": "kv", "actions": ["get", "put"]}
CASES = {
    "dict_cas": CAS,
    "sqlite_cas": CAS,
    "first_insert": CAS,
    "cache_aside": GET_PUT,
    "redis_cas": CAS,
    "increment": {"model": "counter"},
    "peek_then_remove": {"model": "queue", "actions": ["enqueue", "dequeue"]},
    "check_then_lock": {"model": "mutex"},
    "expiring_lock": {"model": "mutex"},
    # The client loop was designed without knowledge of the following.
    "late_watch": CAS,
    "delete_then_insert": GET_PUT,
    "late_offset": {"model": "log"},
    "lazy_key_lock": CAS,
    "count_then_acquire": {"model": "semaphore", "initial": PERMITS},
}
"""The arguments of `exercise` for each client."""
