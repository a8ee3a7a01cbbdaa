"""A replicated growable array (RGA) for collaborative text editing.

Source: Roh, Jeon, Kim and Lee, "Replicated abstract data types: building blocks for collaborative applications" (2011),
formulated as a timestamped insertion tree (Attiya et al., "Specification and complexity of collaborative text editing",
2016). Each element is a child of its left neighbor at the time of insertion, and siblings are ordered by timestamp,
latest first.
"""

from __future__ import annotations

from collections.abc import Mapping
from types import NoneType
from typing import Any, ClassVar, Final, Self, TypeAlias

from msgspec.structs import replace

from ...node import NodeId, Value
from .lattices import Actions, Growing, Update

Stamp: TypeAlias = tuple[int, NodeId]

START: Final[Stamp] = (0, "")
"""The root of the insertion tree."""


class Rga(Growing, frozen=True):
    """An RGA whose entries map the stamp of each insertion to (parent, element, is deleted).

    Clients address elements by index, and replicas by stamp. Deleted elements remain as tombstones.
    """

    actions: ClassVar[Actions] = {"insert": (int, object), "delete": (int, NoneType)}

    def prepare(self, update: Update) -> Update | None:
        """Replace the index with the stamp of the deleted element, or of the insertion's left neighbor.

        A deletion also records the element. Beyond the end, a deletion is rejected and an insertion appends.
        """
        prepared = super().prepare(update)
        if prepared is None or not isinstance(update.key, int) or update.key < 0:
            return None
        visible = self.visible_elements()
        if update.action == "insert":
            return replace(
                update, key=visible[min(update.key, len(visible)) - 1][0] if update.key and visible else START
            )
        if update.key >= len(visible):
            return None
        stamp, element = visible[update.key]
        return replace(update, key=stamp, argument=element)

    def delta(self, update: Update) -> Self:
        if update.action == "insert":
            return type(self)(((update.stamp, (update.key, update.argument, False)),))
        entries: dict[Any, Any] = dict(self.entries)
        left, element, _ = entries[update.key]
        return type(self)(((update.key, (left, element, True)),))

    @staticmethod
    def rank(value: Any) -> Any:
        return value[2]

    def visible_elements(self) -> list[tuple[Stamp, Value]]:
        """Return the (stamp, element) pairs that are not deleted, in order."""
        entries: dict[Any, Any] = dict(self.entries)
        children = self.children()
        stack = [*children.get(START, ())]
        visible = []
        while stack:
            stamp = stack.pop()
            _, element, is_deleted = entries[stamp]
            if not is_deleted:
                visible.append((stamp, element))
            stack += children.get(stamp, ())
        return visible

    def children(self) -> Mapping[Stamp, list[Stamp]]:
        """Return the children of each element, in reverse display order."""
        entries: Any = self.entries
        children: dict[Stamp, list[Stamp]] = {}
        for stamp, (left, _, _) in entries:
            children.setdefault(left, []).append(stamp)
        return children

    @property
    def value(self) -> Value:
        """The elements in order."""
        return tuple(element for _, element in self.visible_elements())
