"""The storage of one cache shard: an LRU cache with expiring entries."""

from __future__ import annotations

from ...node import Outbox, Value


class LruStore:
    """The entries of a shard, least recently used first.

    Args:
        capacity: The maximum number of entries.
    """

    def __init__(self, capacity: int) -> None:
        self.capacity = capacity
        self.entries: dict[str, tuple[Value, int]] = {}

    def set(self, key: str, value: Value, expires_ns: int, out: Outbox) -> None:
        """Store a value until `expires_ns`. If the key is new and the cache is full, evict another entry."""
        if self.is_full_for(key):
            victim = self.victim()
            del self.entries[victim]
            out.note("evicted", victim, key)
        self.entries.pop(key, None)
        self.entries[key] = value, expires_ns
        out.note("cached", key)

    def is_full_for(self, key: str) -> bool:
        """Return whether storing `key` requires an eviction."""
        return key not in self.entries and len(self.entries) >= self.capacity

    def victim(self) -> str:
        """Return the key to evict, which is the least recently used one."""
        return next(iter(self.entries))

    def get(self, key: str, now_ns: int, out: Outbox) -> Value:
        """Return the key's value, or None if it is absent or expired."""
        if key not in self.entries:
            return None
        value, expires_ns = self.entries[key]
        if self.is_expired(expires_ns, now_ns):
            self.drop(key, out)
            return None
        self.entries[key] = self.entries.pop(key)
        out.note("used", key)
        return value

    def is_expired(self, expires_ns: int, now_ns: int) -> bool:
        return now_ns >= expires_ns

    def drop(self, key: str, out: Outbox) -> None:
        if self.entries.pop(key, None) is not None:
            out.note("dropped", key)
