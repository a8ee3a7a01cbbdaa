"""The operations of a replicated map, as puts, deletes and reads of one key each.

A read may return one value, an array of siblings, or the whole map. A set with membership tests is a map from its
elements to true. Each derived operation keeps the invocation index of the recorded one.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from typing import Final

from msgspec.structs import replace

from ...histories.event import Kind, Missing, Operation
from ...histories.header import key_name
from ...histories.history import History
from ...histories.values import Map, Value, identities, identity
from ..grouping import group_by
from ..reads_from.relation import READS, WRITES
from .collection import replica_of
from .final_reads import FinalReads

__all__ = ["MapOperations", "is_map", "values_of"]

_MAP_ACTIONS: Final = frozenset({*READS, *WRITES, "delete"})
_SET_ACTIONS: Final = frozenset({"add", "remove", "contains", "read"})


def is_map(history: History, actions: set[str]) -> bool:
    """Return whether the history is about a map, and not merely about registers that hold one value each."""
    operations = history.operations
    if "contains" in actions:
        return actions <= _SET_ACTIONS and all(each.key is None for each in operations)
    if not actions <= _MAP_ACTIONS or actions <= READS:
        return False
    return "delete" in actions or _has_whole_reads(operations) or _has_siblings(operations)


def values_of(read: Operation) -> tuple[Value, ...]:
    """Return the values that a read of `MapOperations` returned: none if the key was absent."""
    return read.result if isinstance(read.result, tuple) else ()


def _has_whole_reads(operations: Sequence[Operation]) -> bool:
    has_keys = all(each.key is not None for each in operations if each.action not in READS)
    return has_keys and any(
        each.action in READS and each.key is None and isinstance(each.result, Map | tuple) for each in operations
    )


def _has_siblings(reads_and_writes: Sequence[Operation]) -> bool:
    """Return whether reads return arrays of values, judging by the arrays that were not written as such."""
    arrays = [each.result for each in reads_and_writes if each.action in READS and isinstance(each.result, tuple)]
    written = [each.argument for each in reads_and_writes if each.action in WRITES] if arrays else []
    if not any(isinstance(each, tuple) for each in written):
        return bool(written) or () in arrays
    names = {*map(identity, written)}
    return any(identity(each) not in names and not names.isdisjoint(identities(each)) for each in arrays)


class MapOperations:
    """The operations of a map, in invocation order.

    Attributes:
        puts: The puts that did not fail.
        deletes: The deletes that did not fail. A put of null is one.
        updates: Both of them.
        reads: The reads of one key. A result is the tuple of the returned values, or null.
        has_siblings: Whether a read may return several values.
        unreadable: The reads whose result is not one that the object can have. They are not among `reads`.
    """

    def __init__(self, history: History) -> None:
        self._history, operations = history, history.operations
        self._is_set = any(each.action == "contains" for each in operations)
        self._is_whole = self._is_set or _has_whole_reads(operations)
        self.unreadable = [each for each in operations if not self._is_readable(each)]
        operations = tuple(filter(self._is_readable, operations))
        if self._is_set:
            operations = tuple(map(_as_map_operation, operations))
        self.updates = [each for each in operations if each.action not in READS and each.outcome is not Kind.FAIL]
        self.puts = [each for each in self.updates if each.action != "delete" and each.argument is not None]
        self.deletes = [each for each in self.updates if each.action == "delete" or each.argument is None]
        self._keys: dict[Hashable, Value] = {
            self._name(each.key): each.key for each in operations if each.key is not None
        }
        if self._is_whole and isinstance(history.header.initial, Map | tuple):
            self._entries(history.header.initial)
        reads = [*self._by_key([each for each in operations if each.action in READS])]
        self.has_siblings = self._is_set or _has_siblings([*self.puts, *reads])
        self.reads = [replace(each, result=self._values(each.result)) for each in reads]

    def initial(self, key: Value) -> Value:
        """Return the initial value of a key, or None if it starts absent."""
        initial = self._history.header.initial
        if self._is_set:
            return (isinstance(initial, tuple) and identity(key) in identities(initial)) or None
        return initial.get(key_name(key)) if self._is_whole and isinstance(initial, Map) else None

    def _is_readable(self, operation: Operation) -> bool:
        """Return False for a membership test or a read of the whole object whose result has another form."""
        result = operation.result
        if operation.outcome is not Kind.OK or result is None:
            return True
        if operation.action == "contains":
            return isinstance(result, bool)
        if not self._is_whole or operation.action not in READS or operation.key is not None:
            return True
        if self._is_set or not isinstance(result, tuple):
            return isinstance(result, tuple if self._is_set else Map)
        return len({key_name(key) for key, _ in _pairs_of(result)}) == len(result)

    def _name(self, key: Value) -> Hashable:
        """Return the name of a key in a whole map. The names in a JSON object are strings."""
        name: Hashable = identity(key) if self._is_set else key_name(key)
        return name

    def _values(self, result: Value | Missing) -> tuple[Value, ...] | None:
        """Return the values in a result. Where every key has the same initial value, that stands for an absent key."""
        if isinstance(result, Missing | None):
            return None
        values = result if self.has_siblings and isinstance(result, tuple) else (result,)
        absent = identity(self._history.header.initial)
        return tuple(each for each in values if each is not None and identity(each) != absent)

    def _by_key(self, reads: Sequence[Operation]) -> Iterator[Operation]:
        """Yield a read of each key for a read of the whole map.

        An earlier read may lack any key, so only the final and the last reads yield the keys that they lack.
        """
        if not self._is_whole:
            yield from reads
            return
        entries = {each.invocation: self._entries(each.result) for each in reads if each.key is None}
        final_reads, last = FinalReads(self._history), {replica_of(each): each for each in reads}
        for read in reads:
            if read.key is not None:
                yield read
                continue
            found = entries[read.invocation]
            is_complete = read in final_reads or last[replica_of(read)] is read
            for name in self._keys if is_complete else found:
                yield replace(read, key=self._keys[name], result=found.get(name))

    def _entries(self, result: Value | Missing) -> dict[Hashable, Value]:
        """Return the entries of a whole map, which is an object or an array of pairs, and note their keys."""
        pairs: Sequence[tuple[Value, Value]] = ()
        if isinstance(result, Map):
            pairs = [*result.items()]
        elif isinstance(result, tuple) and self._is_set:
            pairs = [(each[0], (True,) * len(each)) for each in group_by(result, identity).values()]
        elif isinstance(result, tuple):
            pairs = _pairs_of(result)
        for key, _ in pairs:
            self._keys.setdefault(self._name(key), key)
        return {self._name(key): value for key, value in pairs}


def _pairs_of(entries: tuple[Value, ...]) -> list[tuple[Value, Value]]:
    return [(each[0], each[1]) if isinstance(each, tuple) and len(each) == 2 else (each, each) for each in entries]


def _as_map_operation(operation: Operation) -> Operation:
    match operation.action:
        case "add":
            return replace(operation, action="put", key=operation.argument, argument=True)
        case "remove":
            return replace(operation, action="delete", key=operation.argument)
        case "contains":
            return replace(operation, action="get", key=operation.argument, result=(True,) * (operation.result is True))
    return operation
