"""Operations on a replicated object with what each of them saw: the visibility of an abstract execution (Burckhardt 2014, 3.2).

A specification of a replicated data type says what a read returns, given the updates that are visible to it and their
timestamps (Burckhardt, Gotsman, Yang and Zawirski, Replicated Data Types: Specification, Verification, Optimality, 2014).
So where visibility was recorded, each read is judged by itself, without a search.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.trace import LIFECYCLE, Note, Trace
from ...histories.values import Value, freeze, identity, to_json
from ..graphs import topological
from ..runs.notes import merged_updates, milliseconds

NOTHING: Final[frozenset[Hashable]] = frozenset()


@dataclass(frozen=True, kw_only=True)
class LocalOperation:
    """One operation on a replicated object, at the replica that performed it.

    Attributes:
        id: unique in its execution.
        action, argument: what was asked for.
        key: of which object, where the operations are those of a map; at which index, where they are those of a list.
        result: what a read returned; MISSING for an update. An update of a list may have returned the list after it.
        visible: the ids of the updates that it saw, itself not among them.
        timestamp: of an update; larger ones come later where an order decides. None: it has none.
        is_pending: whether nobody knows if the update took effect: it had no answer, or its replica crashed. Whoever saw
            it may show it or not.
    """

    id: Hashable
    action: str
    argument: Value = None
    result: Value | Missing = MISSING
    visible: frozenset[Hashable] = NOTHING
    timestamp: Value = None
    is_pending: bool = False
    key: Value = None

    def __post_init__(self) -> None:
        """Take lists, dicts and sets, too: what is compared is a value."""
        if not isinstance(self.visible, frozenset):
            object.__setattr__(self, "visible", frozenset(self.visible))
        for name in ("argument", "key", "timestamp", "result"):
            told = getattr(self, name)
            if isinstance(told, list | dict):
                object.__setattr__(self, name, freeze(told))

    def __str__(self) -> str:
        argument = ", ".join(to_json(part) for part in (self.key, self.argument) if part is not None)
        answer = "" if isinstance(self.result, Missing) else f" -> {to_json(self.result)}"
        return f"{self.id}: {self.action}({argument}){answer}"


@dataclass(frozen=True)
class CrdtExecution:
    """The operations of one object.

    Raises:
        MalformedHistory: two have one id, one sees what there is not, or some see each other in a circle.
    """

    operations: tuple[LocalOperation, ...]

    def __post_init__(self) -> None:
        if len(self.by_id) < len(self.operations):
            raise MalformedHistory(
                "two operations have one id", field="id", hint="Give each operation an id of its own"
            )
        for each in self.operations:
            if not each.visible <= self.by_id.keys():
                raise MalformedHistory(
                    f"{each} sees what is no operation",
                    field="visible",
                    hint="`visible` holds the ids of other operations of the same execution",
                )
        circle = self._circle()
        if circle is not None:
            raise MalformedHistory(
                f"{circle} sees itself, or what sees it in turn",
                field="visible",
                hint="`visible` holds what an operation had seen when it was made",
            )

    def _circle(self) -> LocalOperation | None:
        """An operation that stands on a circle, or sees one; O(size of all `visible`)."""
        seen_by: dict[Hashable, list[Hashable]] = {name: [] for name in self.by_id}
        for each in self.operations:
            for seen in each.visible:
                seen_by[seen].append(each.id)
        _, cyclic = topological(seen_by)
        return self.by_id[cyclic[0]] if cyclic else None

    @cached_property
    def by_id(self) -> Mapping[Hashable, LocalOperation]:
        """Every operation by its id."""
        return {each.id: each for each in self.operations}

    def reads(self, action: str) -> Iterator[LocalOperation]:
        """The operations that returned something, by their action."""
        return (each for each in self.operations if each.action == action and not isinstance(each.result, Missing))

    def seen_by(self, read: LocalOperation, *actions: str) -> list[LocalOperation]:
        """The updates of these actions that an operation saw, in the order of the execution."""
        return [each for each in self.updates(*actions) if each.id in read.visible]

    def updates(self, *actions: str) -> tuple[LocalOperation, ...]:
        """The updates of these actions, in the order of the execution."""
        if actions not in self._by_actions:
            self._by_actions[actions] = tuple(each for each in self.operations if each.action in actions)
        return self._by_actions[actions]

    @cached_property
    def _by_actions(self) -> dict[tuple[str, ...], tuple[LocalOperation, ...]]:
        return {}


def updates_of(trace: Trace) -> dict[Hashable, LocalOperation]:
    """The updates that replicas noted as `updated`; what they saw is not filled in."""
    found: dict[Hashable, LocalOperation] = {}
    for note in trace.of_kind("updated"):
        name, action, key, argument, timestamp = note.facts
        found[identity(name)] = LocalOperation(
            id=name, action=str(action), key=key, argument=argument, timestamp=timestamp
        )
    return found


def execution_of(
    trace: Trace, updates: Mapping[Hashable, LocalOperation], result: Callable[[Note], Value]
) -> CrdtExecution:
    """What replicas noted, as an execution: `merged` gives visibility, and every `state` is a read. O(notes times updates).

    An update saw what its replica had taken in when it was noted as `updated`, or else when it was first noted as `merged`.

    Args:
        trace: has notes `merged` and `state`.
        updates: the operation of each id; what it saw is filled in.
        result: what a reader of such a state would be told.

    Raises:
        MalformedHistory: an update is noted that is not among `updates`.
    """
    taken: dict[str, dict[Hashable, None]] = {}
    made: dict[Hashable, frozenset[Hashable]] = {}
    operations: dict[Hashable, LocalOperation] = {}
    for at, note in enumerate(trace):
        here = taken.setdefault(note.node, {})
        if note.kind in LIFECYCLE:
            here.clear()
        elif note.kind == "updated":
            made[identity(note.fact("update"))] = frozenset(here)
        elif note.kind == "merged":
            for update in merged_updates(note):
                name = identity(update)
                if name not in updates:
                    raise MalformedHistory(f"{note.node} takes in {to_json(update)}, which is no known update")
                told = updates[name]
                operations.setdefault(name, replace(told, id=name, visible=made.get(name, frozenset(here))))
                here[name] = None
        elif note.kind == "state":
            name = f"{note.node} at {milliseconds(note.time)} (note {at})"
            read = LocalOperation(id=name, action="read", result=result(note), visible=frozenset(here))
            operations[read.id] = read
    return CrdtExecution(tuple(operations.values()))
