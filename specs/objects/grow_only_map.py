"""The model of a grow-only map, whose entries never change."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, TypeAlias

from ...histories.errors import MalformedHistory
from ...histories.event import Operation
from ...histories.values import Value, same, to_json
from ..model import Call

Entry: TypeAlias = tuple[str, Value]


class GrowOnlyMap:
    """A grow-only map with `create` (argument: name and value), `get` (argument: name) and `list` (all entries by name).

    Creating an existing entry again changes nothing, and creating it with another value is impossible. A get of an
    absent name returns null. `checkers.invariants.GrowOnly` checks this model without a search.
    """

    name: ClassVar = "grow-only-map"
    actions: ClassVar = frozenset({"create", "get", "list"})

    def initial(self) -> tuple[Entry, ...]:
        return ()

    def step(self, state: tuple[Entry, ...], call: Call) -> Iterator[tuple[tuple[Entry, ...], Value]]:
        match call.action:
            case "create":
                name, value = entry(call)
                known = dict(state)
                if name not in known:
                    yield tuple(sorted((*state, (name, value)), key=lambda each: each[0])), None
                elif same(known[name], value):
                    yield state, None
            case "get":
                yield state, next((value for name, value in state if name == call.argument), None)
            case "list":
                yield state, state


def entry(call: Call | Operation) -> Entry:
    """Return the name and value that a `create` adds, or raise `MalformedHistory`."""
    match call.argument:
        case (str(name), value):
            return name, value
    raise MalformedHistory(
        f"{call.action} needs an entry, got {to_json(call.argument)}",
        field="value",
        hint='Its argument is a name and a value: ["a",1]',
    )
