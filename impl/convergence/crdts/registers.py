"""Register and map CRDTs (Shapiro et al. 2011, section 3.2)."""

from __future__ import annotations

from types import NoneType
from typing import Any, ClassVar, Self

from ...node import Value
from .lattices import Actions, Growing, Observed, Update


class LwwMap(Growing, frozen=True):
    """A last-writer-wins map. A remove writes null, which reads omit."""

    actions: ClassVar[Actions] = {"put": (str, object), "remove": (str, NoneType)}

    def delta(self, update: Update) -> Self:
        return type(self)(((update.key, (update.stamp, update.argument)),))

    @staticmethod
    def rank(value: Any) -> Any:
        return value[0]

    @property
    def value(self) -> Value:
        """The values by key."""
        entries: Any = self.entries
        return {key: value for key, (_, value) in entries if value is not None}


class LwwRegister(LwwMap, frozen=True):
    """A last-writer-wins register, implemented as a map with one key."""

    actions: ClassVar[Actions] = {"write": (NoneType, object)}

    @property
    def value(self) -> Value:
        """The value; null before the first write."""
        entries: Any = self.entries
        return entries[0][1][1] if entries else None


class OrMap(Observed, frozen=True):
    """An observed-remove map of multi-value registers. A put wins over a concurrent remove."""

    actions: ClassVar[Actions] = LwwMap.actions

    @property
    def value(self) -> Value:
        """The concurrent values by key."""
        entries: Any = self.entries
        values: dict[str, tuple[Value, ...]] = {}
        for _, (key, value) in entries:
            values[key] = (*values.get(key, ()), value)
        return values


class MvRegister(OrMap, frozen=True):
    """A multi-value register, which holds the values that no later write has observed."""

    actions: ClassVar[Actions] = LwwRegister.actions

    @property
    def value(self) -> Value:
        """The concurrent values."""
        entries: Any = self.entries
        return tuple(value for _, (_, value) in entries)
