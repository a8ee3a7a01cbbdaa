"""State subsumption: among states with equal actors and observers, skip those that an earlier state covers.

A state *covers* another if it has a superset of its messages in flight, and at least as much left of each bound.
"""

from __future__ import annotations

from collections.abc import Iterator
from operator import ge
from typing import Final, TypeAlias

from ...checkers.bit_sets import ascending
from .space import Amounts

ANY_ACTOR: Final = -1

Resources: TypeAlias = tuple[int, Amounts, int]
"""The resources of a state: the messages in flight, the remaining bounds, and the actor that must move next."""

LINEAR_SCAN_MAX: Final = 16
"""The largest list that is searched linearly. Longer lists use an index."""


class Covering(list[Resources]):
    """The resources of the visited states that have the same actors and observers."""

    __slots__ = ("_entries_by_message", "_indexed")

    def admit(self, resources: Resources) -> bool:
        """Add `resources` unless an existing entry covers them, and return whether they were added."""
        messages, remaining, next_actor = resources
        for other_messages, other_remaining, other_actor in (
            self if len(self) <= LINEAR_SCAN_MAX else self._entries_containing(messages)
        ):
            if (
                messages & other_messages == messages
                and other_actor in {ANY_ACTOR, next_actor}
                and all(map(ge, other_remaining, remaining))
            ):
                return False
        self.append(resources)
        if len(self) == LINEAR_SCAN_MAX:
            self._entries_by_message: dict[int, int] = {}
            self._indexed = 0
        return True

    def _entries_containing(self, messages: int) -> Iterator[Resources]:
        """Yield the entries that contain all of `messages`. The index maps each message to a bit set of entries."""
        entries_by_message = self._entries_by_message
        for index in range(self._indexed, len(self)):
            for bit in ascending(self[index][0]):
                entries_by_message[bit] = entries_by_message.get(bit, 0) | 1 << index
        self._indexed = len(self)
        candidates = (1 << len(self)) - 1
        for bit in ascending(messages):
            candidates &= entries_by_message.get(bit, 0)
        return (self[index] for index in ascending(candidates))


class ExactSet(set[Resources]):
    """The replacement for `Covering` in a search without reductions."""

    __slots__ = ()

    def admit(self, resources: Resources) -> bool:
        """Add `resources` and return whether they are new."""
        is_new = resources not in self
        self.add(resources)
        return is_new
