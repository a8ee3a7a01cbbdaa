"""Detection of actions whose result depends on the order in which a set is iterated.

That order changes with the hash seed, so it is the same for two calls in one process. To expose the dependence, the
action is called on two copies of the state and the protocol, whose sets iterate in ascending and in descending order.
Sets of numbers are left alone, because their order is the same in every process.
"""

from __future__ import annotations

import copy
from collections.abc import Callable, Iterator
from dataclasses import is_dataclass
from functools import partial
from operator import is_
from types import MethodType
from typing import Any, ClassVar, Final

import msgspec

from ...specs.protocols.values import fields_of, in_order
from .snapshots import parts_reader

__all__ = ["Ascending", "Descending", "Reordering"]

COPIES_MAX: Final = 1 << 12
_PLAIN: Final = frozenset({int, bool, str, type(None)})


class Ascending(frozenset[Any]):
    """A frozen set that iterates in sorted order, as do the sets that are derived from it."""

    __slots__ = ()
    STEP: ClassVar[int] = 1

    def __iter__(self) -> Iterator[Any]:
        plain = list(frozenset.__iter__(self))
        return iter(in_order(plain)[:: self.STEP] if len(plain) > 1 and _needs_order(plain) else plain)


class Descending(Ascending):
    """A frozen set that iterates in reverse sorted order."""

    __slots__ = ()
    STEP = -1


def _keeping_order(name: str) -> Callable[..., Any]:
    def operation(self: Ascending, *others: Any) -> Any:
        result = getattr(frozenset, name)(self, *others)
        return type(self)(result) if type(result) is frozenset else result

    return operation


for _name in ("__or__", "__and__", "__sub__", "__xor__", "union", "intersection", "difference", "symmetric_difference"):
    setattr(Ascending, _name, _keeping_order(_name))


class Reordering:
    """Makes copies of states and rules whose sets iterate in one order."""

    def __init__(self, order: type[Ascending]) -> None:
        self._order = order
        self._copies: dict[int, tuple[Any, Any]] = {}  # by `id`, because states share most of their parts

    def state(self, value: Any) -> Any:
        """Return a value that equals `value`. It is the same object if no set in it needs an order."""
        if type(value) in _PLAIN:
            return value
        if (known := self._copies.get(id(value))) is None:
            if len(self._copies) > COPIES_MAX:
                self._copies.clear()
            known = self._copies[id(value)] = value, self._copy(value)
        return known[1]

    def rule(self, rule: Callable[..., Any]) -> Callable[..., Any]:
        """Return `rule` as a method of a copy of its object, or unchanged if no attribute needs an order."""
        owner = getattr(rule, "__self__", None)
        if not isinstance(rule, MethodType) or isinstance(owner, type) or not hasattr(owner, "__dict__"):
            return rule
        members = {name: each for scope in (*type(owner).__mro__[-2::-1], owner) for name, each in vars(scope).items()}
        sets = {name: each for name, each in members.items() if type(each) in {set, frozenset} and _needs_order(each)}
        if not sets:
            return rule
        twin = copy.copy(owner)
        vars(twin).update({name: self._order(each) for name, each in sets.items()})
        return partial(rule.__func__, twin)

    def _copy(self, value: Any) -> Any:
        if type(value) is frozenset:
            return self._order(value) if _needs_order(value) else value
        read = parts_reader(type(value))
        parts = list(read(value)) if read else []
        copies = list(map(self.state, parts))
        if all(map(is_, copies, parts)):
            return value
        if isinstance(value, tuple):
            return tuple.__new__(type(value), copies)
        fields = dict(zip(fields_of(value) or (), copies, strict=False))
        if isinstance(value, msgspec.Struct):
            return msgspec.structs.replace(value, **fields)
        record = copy.copy(value)
        for name, each in fields.items():
            object.__setattr__(record, name, each)
        return record


def _needs_order(values: Any) -> bool:
    """Return whether the hash of one of the values may differ between processes."""
    for value in values:
        if isinstance(value, tuple | frozenset):
            if _needs_order(frozenset.__iter__(value) if isinstance(value, frozenset) else value):
                return True
        elif is_dataclass(value):
            if _needs_order((fields_of(value) or {}).values()):
                return True
        elif not isinstance(value, int | float):
            return True
    return False
