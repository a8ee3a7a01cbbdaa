"""Abstract executions: the operations on a replicated object and their visibility relation (Burckhardt 2014, 3.2).

A replicated data type specification defines the result of a read from the updates visible to it and their timestamps
(Burckhardt, Gotsman, Yang and Zawirski, "Replicated Data Types: Specification, Verification, Optimality", 2014). If
visibility was recorded, each read can therefore be checked independently, without a search.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Final

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.trace import LIFECYCLE, Note, Trace
from ...histories.values import Value, freeze, identity, to_json
from ..graphs import topological_sort
from ..runs.notes import merged_updates, milliseconds

NOTHING: Final[frozenset[Hashable]] = frozenset()


@dataclass(frozen=True, kw_only=True)
class LocalOperation:
    """One operation on a replicated object, at the replica that performed it.

    Attributes:
        id: An identifier that is unique within the execution.
        action: The name of the operation.
        argument: The argument of the operation.
        key: The key for a map operation, or the index for a list operation.
        result: The result of a read, or `MISSING` for an update. A list update may return the updated list.
        visible: The ids of the updates visible to this operation, excluding its own.
        timestamp: The update's position in the arbitration order (larger is later), or None if it has none.
        is_pending: Whether the update is indeterminate, because it timed out or its replica crashed. An operation to
            which it is visible may or may not reflect it.
        note: The note that a read was made from, or None. An anomaly of the read cites it.
    """

    id: Hashable
    action: str
    argument: Value = None
    result: Value | Missing = MISSING
    visible: frozenset[Hashable] = NOTHING
    timestamp: Value = None
    is_pending: bool = False
    key: Value = None
    note: Note | None = field(default=None, compare=False, repr=False)

    def __post_init__(self) -> None:
        """Convert lists, dicts and sets to immutable values, so that they can be compared and hashed."""
        if not isinstance(self.visible, frozenset):
            object.__setattr__(self, "visible", frozenset(self.visible))
        for name in ("argument", "key", "timestamp", "result"):
            value = getattr(self, name)
            if isinstance(value, list | dict):
                object.__setattr__(self, name, freeze(value))

    def __str__(self) -> str:
        argument = ", ".join(to_json(part) for part in (self.key, self.argument) if part is not None)
        result = "" if isinstance(self.result, Missing) else f" -> {to_json(self.result)}"
        return f"{self.id}: {self.action}({argument}){result}"


@dataclass(frozen=True)
class CrdtExecution:
    """The operations on one replicated object.

    Raises:
        MalformedHistory: If an id is duplicated, `visible` has an unknown id, or the visibility relation has a cycle.
    """

    operations: tuple[LocalOperation, ...]

    def __post_init__(self) -> None:
        if len(self.by_id) < len(self.operations):
            raise MalformedHistory(
                "two operations have the same id", field="id", hint="Give each operation a unique id"
            )
        for each in self.operations:
            if not each.visible <= self.by_id.keys():
                raise MalformedHistory(
                    f"{each} sees an unknown operation",
                    field="visible",
                    hint="`visible` must hold the ids of other operations in the same execution",
                )
        cyclic = self._find_cycle()
        if cyclic is not None:
            raise MalformedHistory(
                f"{cyclic} is on or after a cycle in the visibility relation",
                field="visible",
                hint="`visible` must hold only the updates delivered before the operation was issued",
            )

    def _find_cycle(self) -> LocalOperation | None:
        """Return an operation that is on a visibility cycle or sees one. Linear in the total size of `visible`."""
        seen_by: dict[Hashable, list[Hashable]] = {name: [] for name in self.by_id}
        for each in self.operations:
            for seen in each.visible:
                seen_by[seen].append(each.id)
        _, cyclic = topological_sort(seen_by)
        return self.by_id[cyclic[0]] if cyclic else None

    @cached_property
    def by_id(self) -> Mapping[Hashable, LocalOperation]:
        """The operations, indexed by id."""
        return {each.id: each for each in self.operations}

    def reads(self, action: str) -> Iterator[LocalOperation]:
        """Return the operations with this action that have a result."""
        return (each for each in self.operations if each.action == action and not isinstance(each.result, Missing))

    def seen_by(self, read: LocalOperation, *actions: str) -> list[LocalOperation]:
        """Return the updates with these actions that are visible to `read`, in execution order."""
        return [each for each in self.updates(*actions) if each.id in read.visible]

    def updates(self, *actions: str) -> tuple[LocalOperation, ...]:
        """Return the updates with these actions, in execution order."""
        if actions not in self._by_actions:
            self._by_actions[actions] = tuple(each for each in self.operations if each.action in actions)
        return self._by_actions[actions]

    def maybe_held_back(self, operation: LocalOperation, *actions: str) -> frozenset[Hashable]:
        """Return the updates with these actions that `operation` saw without all such updates that they depend on."""
        bits, pasts = self._causal_pasts
        updates = self.updates(*actions)
        missing = sum(bits[each.id] for each in updates if each.id not in operation.visible)
        return frozenset(each.id for each in updates if each.id in operation.visible and pasts[each.id] & missing)

    @cached_property
    def _causal_pasts(self) -> tuple[dict[Hashable, int], dict[Hashable, int]]:
        """A bit for each operation, and the transitive closure of its `visible` as a bit set."""
        bits = {name: 1 << number for number, name in enumerate(self.by_id)}
        pasts = dict.fromkeys(bits, 0)
        for name in reversed(topological_sort({each.id: each.visible for each in self.operations})[0]):
            for seen in self.by_id[name].visible:
                pasts[name] |= bits[seen] | pasts[seen]
        return bits, pasts

    @cached_property
    def _by_actions(self) -> dict[tuple[str, ...], tuple[LocalOperation, ...]]:
        return {}


def updates_of(trace: Trace) -> dict[Hashable, LocalOperation]:
    """Return the updates in the trace's `updated` notes by id, with empty `visible` sets."""
    updates: dict[Hashable, LocalOperation] = {}
    for note in trace.of_kind("updated"):
        update_id, action, key, argument, timestamp = note.facts
        updates[identity(update_id)] = LocalOperation(
            id=update_id, action=str(action), key=key, argument=argument, timestamp=timestamp
        )
    return updates


def execution_of(
    trace: Trace, updates: Mapping[Hashable, LocalOperation], result: Callable[[Note], Value]
) -> CrdtExecution:
    """Build an execution from a trace: `merged` notes define visibility, and each `state` note becomes a read.

    An update sees the updates that its replica had delivered at its `updated` note or, if it has none, at its first
    `merged` note. Takes O(notes * updates) time.

    Args:
        trace: A trace with `merged` and `state` notes.
        updates: The update for each id. Its `visible` set is replaced.
        result: Returns the result of a read in the state that a `state` note describes.

    Raises:
        MalformedHistory: If a `merged` note names an update that is not in `updates`.
    """
    delivered: dict[str, dict[Hashable, None]] = {}
    visible_at_issue: dict[Hashable, frozenset[Hashable]] = {}
    operations: dict[Hashable, LocalOperation] = {}
    for index, note in enumerate(trace):
        at_replica = delivered.setdefault(note.node, {})
        if note.kind in LIFECYCLE:
            at_replica.clear()
        elif note.kind == "updated":
            visible_at_issue[identity(note.fact("update"))] = frozenset(at_replica)
        elif note.kind == "merged":
            for update in merged_updates(note):
                name = identity(update)
                if name not in updates:
                    raise MalformedHistory(f"{note.node} delivers the unknown update {to_json(update)}")
                operation = updates[name]
                operations.setdefault(
                    name, replace(operation, id=name, visible=visible_at_issue.get(name, frozenset(at_replica)))
                )
                at_replica[name] = None
        elif note.kind == "state":
            name = f"{note.node} at {milliseconds(note.time)} (note {index})"
            read = LocalOperation(id=name, action="read", result=result(note), visible=frozenset(at_replica), note=note)
            operations[read.id] = read
    return CrdtExecution(tuple(operations.values()))
