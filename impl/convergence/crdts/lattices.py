"""The common parts of the CRDTs: updates, and two kinds of state with their joins.

A data type is a join semilattice: replicas merge states with `join`, which is commutative, associative and idempotent
(Shapiro, Preguica, Baquero and Zawirski, "A comprehensive study of convergent and commutative replicated data types",
2011, section 2.3.1). An update has two steps. At its origin, `prepare` records what it observed. Its effect is `delta`,
a small state that is joined into a replica's state (Almeida, Shoker and Baquero, "Delta state replicated data types",
2018, definition 1).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any, ClassVar, Self, TypeAlias

from msgspec.structs import replace

from ...node import Message, NodeId, Value

Dot: TypeAlias = tuple[NodeId, int]
"""The ID of an update: its origin and its sequence number there, from 1."""

Clock: TypeAlias = tuple[Dot, ...]
"""A sorted vector clock: for each node, the number up to which all its updates have been applied."""

Entries: TypeAlias = "tuple[tuple[Value, Value], ...]"
"""An immutable map, sorted by key so that equal maps compare equal."""

Actions: TypeAlias = Mapping[str, tuple[type, type]]
"""The actions of a data type, with the types of their key and argument."""


class Update(Message, frozen=True):
    """An update as it is sent between replicas.

    Attributes:
        dot: The update's ID.
        time: A Lamport timestamp, greater than that of every update applied at its origin.
        action: The requested action.
        key: The requested key or position, if the action has one.
        argument: The requested value or element, if the action has one.
        observed: The dots of the entries that it replaces or removes, if the data type tracks them.
    """

    dot: Dot
    time: int
    action: str
    key: Value = None
    argument: Value = None
    observed: tuple[Dot, ...] = ()

    @property
    def stamp(self) -> tuple[int, NodeId]:
        """A sort key that totally orders updates, consistently with causality."""
        return (self.time, self.dot[0])


class DataType(Message, frozen=True):
    """A state of a CRDT. The constructor without arguments returns the initial state."""

    actions: ClassVar[Actions]

    def prepare(self, update: Update) -> Update | None:
        """Return the update with what it observes in this state, or None if it is not valid in this state."""
        key_type, argument_type = self.actions.get(update.action, ((), ()))
        return update if isinstance(update.key, key_type) and isinstance(update.argument, argument_type) else None

    def delta(self, update: Update) -> Self:
        """Return the effect of a prepared update, as a state to join with this one."""
        raise NotImplementedError

    def join(self, other: Self) -> Self:
        """Return the least upper bound of the two states."""
        raise NotImplementedError

    def apply(self, update: Update) -> Self:
        """Return the state after a prepared update."""
        return self.join(self.delta(update))

    @property
    def value(self) -> Value:
        """The value that a read returns."""
        raise NotImplementedError


# --- maps of values that only grow


def _identity(value: Any) -> Any:
    return value


def pointwise_max(one: Any, other: Any, rank: Callable[[Any], Any] = _identity) -> Any:
    """Merge two maps, keeping the higher-ranked value of each key. This joins clocks and `Growing` states."""
    entries = dict(one)
    for key, value in other:
        if key not in entries or rank(entries[key]) < rank(value):
            entries[key] = value
    return tuple(sorted(entries.items(), key=_key))


def covers(clock: Clock, other: Clock) -> bool:
    """Return whether `clock` includes every update of `other`."""
    numbers = dict(clock)
    return all(number <= numbers.get(node, 0) for node, number in other)


def _key(entry: tuple[Any, Any]) -> Any:
    return entry[0]


class Growing(DataType, frozen=True):
    """A map in which values are replaced only by higher-ranked ones, and keys are never removed."""

    entries: Entries = ()

    def join(self, other: Self) -> Self:
        return type(self)(pointwise_max(self.entries, other.entries, self.rank))

    @staticmethod
    def rank(value: Any) -> Any:
        """Return the part of a value that only grows."""
        return value


# --- maps with removable entries


class Observed(DataType, frozen=True):
    """Entries keyed by the dots that created them, with the set of all dots seen.

    An entry that is absent although its dot was seen has been removed, so no tombstones are needed. The seen dots are
    the causal context of Almeida et al.

    Attributes:
        entries: A map from dots to (place, value), where a place is a key or element. An update replaces the entries
            that it observes at its place.
        seen: The contiguous part of the causal context.
        beyond: The seen dots after a gap. Only deltas have any.
    """

    entries: Entries = ()
    seen: Clock = ()
    beyond: tuple[Dot, ...] = ()

    def place(self, update: Update) -> Value:
        """Return the key or element that the update affects."""
        return update.key

    def prepare(self, update: Update) -> Update | None:
        """Record the dots of the entries that the update replaces."""
        place = self.place(update)
        entries: Any = self.entries
        return super().prepare(
            replace(update, observed=tuple(dot for dot, (entry_place, _) in entries if entry_place == place))
        )

    def delta(self, update: Update) -> Self:
        """Return the new entry (none for a remove), with the replaced dots in the causal context."""
        added = () if update.action == "remove" else ((update.dot, (self.place(update), update.argument)),)
        return type(self)(added, *_compact_context((), (update.dot, *update.observed)))

    def join(self, other: Self) -> Self:
        """Keep the entries that both states have, and those that one has and the other has never seen."""
        mine: dict[Any, Any] = dict(self.entries)
        theirs: dict[Any, Any] = dict(other.entries)
        entries = [
            (dot, entry)
            for dot, entry in (mine | theirs).items()
            if (dot in mine or not self.has_seen(dot)) and (dot in theirs or not other.has_seen(dot))
        ]
        seen = pointwise_max(self.seen, other.seen)
        return type(self)(tuple(sorted(entries, key=_key)), *_compact_context(seen, (*self.beyond, *other.beyond)))

    def has_seen(self, dot: Dot) -> bool:
        return dot in self.beyond or covers(self.seen, (dot,))


def _compact_context(seen: Clock, dots: Iterable[Dot]) -> tuple[Clock, tuple[Dot, ...]]:
    """Extend the clock with the contiguous dots, and return it with the remaining dots."""
    numbers, beyond = dict(seen), []
    for node, number in sorted(set(dots)):
        if number == numbers.get(node, 0) + 1:
            numbers[node] = number
        elif number > numbers.get(node, 0):
            beyond.append((node, number))
    return tuple(sorted(numbers.items())), tuple(beyond)
