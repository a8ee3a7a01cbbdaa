"""The log of a node as its notes tell it: its entries, whom the node goes by, and what a note changes.

A configuration is in force at a node from the append of its entry on, committed or not. A node starts a change only when
the one before is committed, so that it goes by two at most: the last one known to be committed, and one on its way (Ongaro,
Consensus: Bridging Theory and Practice, 4).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any, Final

import msgspec

from ...histories.trace import Note
from ...histories.values import Value, identity, same
from ..runs.notes import malformed_note, number

PLAIN: Final = frozenset({int, str, bool, type(None)})
"""Types whose values are the same exactly when they are equal, and their types are."""


def is_same(left: Value, right: Value) -> bool:
    """`values.same`, fast for what commands mostly are: one object, or tuples of words and numbers."""
    if left is right:
        return True
    if type(left) is tuple and type(right) is tuple:
        types = [*map(type, left)]
        if PLAIN.issuperset(types):
            return left == right and types == [*map(type, right)]
    return same(left, right)


class LogPrefix(msgspec.Struct, frozen=True, eq=False):
    """A log up to and including one entry. Two logs are the same up to there exactly when they share this object."""

    below: LogPrefix | None
    index: int
    term: int
    command: Value


class Prefixes:
    """Every prefix that some node is known to have held, each of them once."""

    def __init__(self) -> None:
        self._above: dict[tuple[LogPrefix | None, int, int], list[LogPrefix]] = {}
        self._of_entry: dict[tuple[int, int], LogPrefix | None] = {}

    def above(self, below: LogPrefix | None, index: int, term: int, command: Value) -> LogPrefix:
        """The prefix that ends with this entry, above that one."""
        alike = self._above.setdefault((below, index, term), [])
        for known in alike:
            if is_same(known.command, command):
                return known
        found = LogPrefix(below, index, term, command)
        alike.append(found)
        self._of_entry[index, term] = None if (index, term) in self._of_entry else found
        return found

    def of(self, index: int, term: int) -> LogPrefix | None:
        """The one prefix that ends with the entry of this index and term; None when there is none, or more than one."""
        return self._of_entry.get((index, term))


class HeldEntry(msgspec.Struct, frozen=True):
    """An entry in the log of a node.

    `note` is the node's own word for it, `appended` or `installed`; `prefix` is None where something below is unknown.
    """

    index: int
    term: int
    command: Value
    note: Note
    prefix: LogPrefix | None

    def is_same_entry(self, other: HeldEntry) -> bool:
        """Whether both are the same entry: index, term and command."""
        return self.index == other.index and self.term == other.term and is_same(self.command, other.command)

    @property
    def entry(self) -> tuple[int, int, Any]:
        """The entry as a hashable key."""
        return self.index, self.term, identity(self.command)


class Members(msgspec.Struct, frozen=True):
    """The members of a cluster, and the index of the entry that says so (0: it was set up with them)."""

    index: int
    members: tuple[str, ...]

    def has_majority(self, nodes: Collection[str]) -> bool:
        """Whether these nodes are more than half of the members."""
        return 2 * sum(member in nodes for member in self.members) > len(self.members)


class Configurations:
    """What one node goes by, as far as it has noted it."""

    def __init__(self) -> None:
        self._from: list[Members] = []
        self._settled = 0

    def go_by(self, note: Note) -> None:
        """Take in a `configured`. Whatever came from that index on is gone: a truncation took it away."""
        index, members = number(note, "index"), note.facts[1]
        if not isinstance(members, tuple) or not all(isinstance(member, str) for member in members):
            raise malformed_note(note, "members", "are no list of nodes")
        self._from = [known for known in self._from if known.index < index]
        self._from.append(Members(index, tuple(map(str, members))))
        self.settle(self._settled)

    def settle(self, index: int) -> None:
        """Take in that all entries up to this index are committed: of those configurations only the last one counts."""
        self._settled = max(self._settled, index)
        while len(self._from) > 1 and self._from[1].index <= self._settled:
            del self._from[0]

    def unsettle(self, first: int) -> None:
        """Take in that the log is gone from this index on, whatever was said of it."""
        self._settled = min(self._settled, first - 1)

    def in_force(self) -> Sequence[Members]:
        """From the last one known to be committed to the current one; none where the node has not said."""
        return tuple(self._from)

    @property
    def settled(self) -> Members | None:
        """The last one that is known to be committed."""
        return self._from[0] if self._from and self._from[0].index <= self._settled else None


class KnownLog(msgspec.Struct, frozen=True):
    """The log of a node at some moment.

    Attributes:
        known: the known entries by index.
        unknown: indices of entries that are there, and of which nobody knows what they are (those in `known` excepted).
        open_from: from this index on there may be more, since the node is silent; None when there is no more.
    """

    known: Mapping[int, HeldEntry]
    unknown: range
    open_from: int | None = None

    def may_hold(self, index: int, term: int) -> bool:
        """Whether nothing rules out that the entry of this term is at this index."""
        held = self.known.get(index)
        if held is not None:
            return held.term == term
        return index in self.unknown or (self.open_from is not None and index >= self.open_from)


class Quorum(msgspec.Struct, frozen=True):
    """Whether a majority holds an entry.

    Attributes:
        holders: the nodes that may hold it, with the entry as they have noted it; None where they have not.
        in_force: the configurations that the node goes by which says something of the entry.
        held, leads: the entry in its own log, if it is known, and its `leads`, if it leads.
    """

    holders: Mapping[str, HeldEntry | None]
    in_force: Sequence[Members]
    held: HeldEntry | None
    leads: Note | None


class LogChange(msgspec.Struct, frozen=True):
    """What a note did to the log of its node, and how things stand then.

    `placed` are the entries that it put there (and those above, whose prefixes may have changed), `lost` the known entries
    that went away, and `lost_from` the index from which on something may have gone, known or not; None when nothing did.
    `committed` are the known entries of which the node says for the first time since it started that they are committed,
    and `term` is its current term then. `elected` is the log of a node when it begins to lead.

    Where the note is about an entry that a majority is to hold (`acknowledged`, or `committed` of a node that leads),
    `quorum` tells who may hold it. `all_logs` are those of all nodes when something was lost, or when a configuration is
    known to be committed for the first time, which is `settled` then.
    """

    placed: tuple[HeldEntry, ...] = ()
    lost: tuple[HeldEntry, ...] = ()
    lost_from: int | None = None
    committed: tuple[HeldEntry, ...] = ()
    term: int | None = None
    elected: KnownLog | None = None
    quorum: Quorum | None = None
    all_logs: Mapping[str, KnownLog] | None = None
    settled: Members | None = None


UNCHANGED: Final = LogChange()
