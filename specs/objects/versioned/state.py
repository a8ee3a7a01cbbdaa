"""The state of a versioned store. It is persistent, so a search can keep many states, and each has all its revisions."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

import msgspec

from ....histories.values import Value, same
from .requests import SortKey
from .sorted_map import Tree, size


class Entry(msgspec.Struct, frozen=True, gc=False):
    """A key with its value. `version` counts the puts since the key was created, and is 0 if the key is absent."""

    key: Value = None
    value: Value = None
    mod_revision: int = 0
    create_revision: int = 0
    version: int = 0
    lease: Value = None


ABSENT: Final = Entry()


class Snapshot:
    """The contents of the store at one revision, linked to all earlier ones.

    Attributes:
        revision: The revision.
        entries: The entry of each present key.
        changes: The entries before and after this revision, for each key that it changed.
        parent: The previous revision, or None for the initial one.
    """

    __slots__ = ("_hash", "_jump", "changes", "entries", "parent", "revision")

    def __init__(
        self, revision: int, entries: Tree, changes: Mapping[SortKey, tuple[Entry, Entry]], parent: Snapshot | None
    ) -> None:
        self.revision, self.entries, self.changes, self.parent = revision, entries, changes, parent
        self._hash: int = hash((parent, revision, frozenset(changes.items())))
        self._jump: Snapshot | None = parent
        # Skew-binary jump pointers (Myers, "An Applicative Random-Access Stack", 1983) make `at` logarithmic.
        if parent and (first := parent._jump) and (second := first._jump):  # noqa: SIM102, SLF001  # same class
            if parent.revision - first.revision == first.revision - second.revision:
                self._jump = second

    def __hash__(self) -> int:
        return self._hash

    def __eq__(self, other: object) -> bool:
        mine: Snapshot | None = self
        while mine is not other:
            if mine is None or not isinstance(other, Snapshot) or hash(mine) != hash(other):
                return False
            if mine.revision != other.revision or mine.changes != other.changes:
                return False
            if not all(same(after.value, other.changes[key][1].value) for key, (_, after) in mine.changes.items()):
                return False
            mine, other = mine.parent, other.parent
        return True

    def __repr__(self) -> str:
        return f"Snapshot(revision {self.revision}, {size(self.entries)} keys)"

    def at(self, revision: int) -> Snapshot:
        """Return the snapshot of an earlier revision, or the initial one if `revision` precedes that."""
        node = self
        while node.revision > revision and node.parent is not None:
            jump = node._jump
            node = jump if jump is not None and jump.revision >= revision else node.parent
        return node

    def back_to(self, revision: int) -> Iterator[Snapshot]:
        """Yield this snapshot and the earlier ones, down to `revision`."""
        node: Snapshot | None = self
        while node is not None and node.revision >= revision:
            yield node
            node = node.parent


class Store(msgspec.Struct, frozen=True):
    """The state of `versioned-kv`.

    Attributes:
        latest: The current revision.
        compacted: The revision of the last compaction, or -1. Earlier revisions cannot be read.
        leases: For each live lease, the keys that were ever attached to it.
        delivered: For each watch stream, the revision up to which it has delivered all events.
    """

    latest: Snapshot
    compacted: int = -1
    leases: Tree = None
    delivered: Tree = None

    def __hash__(self) -> int:
        return hash((self.latest, self.compacted, size(self.leases)))


def empty_store(revision: int) -> Store:
    """Return a store without keys at this revision."""
    return Store(Snapshot(revision, None, {}, None))
