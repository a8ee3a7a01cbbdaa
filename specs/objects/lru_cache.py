"""A map with room for a few keys."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import ClassVar, TypeAlias

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, same, to_json
from ..model import Call, Touch

Entries: TypeAlias = tuple[tuple[Value, Value], ...]
"""Keys with their values, the one that was used last at the end."""


class LruCache:
    """`put` keeps a value for a key, and `get` answers it, or null. Where there is no room, the key goes that was used longest ago.

    Args:
        initial: for how many keys there is room; MISSING means for any number, unless the header of a history says more.
            Nothing is kept at first.
    """

    name: ClassVar = "lru-cache"
    actions: ClassVar = frozenset({"get", "put"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"put": None}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        if not isinstance(initial, Missing) and (type(initial) is not int or initial < 1):
            raise MalformedHistory(f"a cache starts with its room, a number from 1, and {to_json(initial)} is none")
        self._room = initial

    def starting(self, value: Value) -> LruCache:
        """The same cache, with room for so many keys unless it was told for how many."""
        return LruCache(value) if isinstance(self._room, Missing) else self

    def shard(self, call: Call) -> Value:  # noqa: ARG002  # a key may go because of any other one
        """All keys are in one cache."""
        return None

    def initial(self) -> Entries:
        """Nothing is kept."""
        return ()

    def step(self, state: Entries, call: Call) -> Iterator[tuple[Entries, Value]]:
        """What is kept afterwards, and the answer."""
        others = tuple(entry for entry in state if not same(entry[0], call.key))
        found = next((value for key, value in state if same(key, call.key)), None)
        if call.action == "get":
            yield (*others, (call.key, found)) if len(others) < len(state) else state, found
        else:
            kept = (*others, (call.key, call.argument))
            yield kept if isinstance(self._room, Missing) else kept[-self._room :], None

    def puts(self, call: Call) -> tuple[Value, ...]:
        """What is kept."""
        return (call.argument,) if call.action == "put" else ()

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:
        """What is found."""
        return (result,) if call.action == "get" and result is not None else ()

    @property
    def cells_room(self) -> int:
        """For how many keys there is room; 0 for any number."""
        return self._room if isinstance(self._room, int) else 0

    def touches(self, call: Call, result: Value | Missing) -> Iterator[Touch]:
        """A get that nobody answered had an effect only if it found something."""
        if call.action == "put":
            yield Touch(call.key, left=call.argument)
        else:
            yield Touch(call.key, missed=None) if result is MISSING else Touch(call.key, found=result)

    def explain(self, state: Entries, call: Call) -> str:  # noqa: ARG002  # it holds the same for every call
        """Which keys it keeps, in words."""
        return f"the cache keeps {', '.join(to_json(key) for key, _ in state) or 'nothing'}"
