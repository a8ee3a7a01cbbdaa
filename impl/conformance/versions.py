"""The notes of the suites for linearizable stores and quorum stores, which describe the versions of keys."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias

from ..node import Outbox, Value

__all__ = ["QuorumNotes", "StoreNotes", "Version"]

Version: TypeAlias = "int | float | str | tuple[Version, ...]"
"""The position of a write among the writes of its key, including any tie-breaker. Versions are compared with `<`."""


class StoreNotes:
    """Records the note of a linearizable store in an outbox, as in `StoreNotes(out).versioned("x", 7, value)`."""

    def __init__(self, out: Outbox) -> None:
        self._out = out

    def versioned(self, key: str, version: Version, value: Value) -> None:
        """Record that the node's copy of a key takes a value, or None for a delete.

        The version is the write's final place in the order of the key's writes, such as the index of a committed log
        entry or a timestamp of ABD. Do not record a write that may be rolled back.

        If a log entry has several writes, use `(index, offset)`. A node may skip versions, for example when it installs
        a snapshot, and may repeat them after a restart.
        """
        self._out.note("versioned", key, version, value)


class QuorumNotes:
    """Records the notes of a quorum store in an outbox, as in `QuorumNotes(out).stored("x", (7, "n1"), value)`."""

    def __init__(self, out: Outbox) -> None:
        self._out = out

    def stored(self, key: str, version: Version, value: Value) -> None:
        """Record that the replica's disk has a new version of a key: after `out.sync()`, and before any reply.

        The value of a delete is None.
        """
        self._out.note("stored", key, version, value)

    def recovered(self, versions: Mapping[str, Version]) -> None:
        """Record the version of every key on the disk, including deleted keys, each time the node starts."""
        self._out.note("recovered", dict(versions))
