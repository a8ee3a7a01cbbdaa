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
from typing import Any, ClassVar

import msgspec

from ...specs.protocols.values import fields_of, in_order

__all__ = ["Ascending", "Descending", "reorder", "reorder_owner"]


class Ascending(frozenset[Any]):
    """A frozen set that iterates in sorted order, as do the sets that are derived from it."""

    __slots__ = ()
    STEP: ClassVar[int] = 1

    def __iter__(self) -> Iterator[Any]:
        plain = list(frozenset.__iter__(self))
        return iter(in_order(plain)[:: self.STEP] if _needs_order(plain) else plain)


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


def reorder(value: Any, order: type[Ascending]) -> Any:
    """Return a value that equals `value`, and whose frozen sets are of the class `order`."""
    if type(value) is frozenset:
        return order(value)
    if isinstance(value, tuple):
        items = [reorder(each, order) for each in value]
        return value if all(map(is_, items, value)) else tuple.__new__(type(value), items)
    if not isinstance(value, msgspec.Struct) and (isinstance(value, type) or not is_dataclass(value)):
        return value
    changed = {name: new for name, old in (fields_of(value) or {}).items() if (new := reorder(old, order)) is not old}
    if not changed:
        return value
    if isinstance(value, msgspec.Struct):
        return msgspec.structs.replace(value, **changed)
    record = copy.copy(value)
    for name, each in changed.items():
        object.__setattr__(record, name, each)
    return record


def reorder_owner(rule: Callable[..., Any], order: type[Ascending]) -> Callable[..., Any]:
    """Return `rule` as a method of a copy of its object, whose sets are of the class `order`."""
    if not isinstance(rule, MethodType) or isinstance(rule.__self__, type) or not hasattr(rule.__self__, "__dict__"):
        return rule
    owner = rule.__self__
    members = {name: each for scope in (*reversed(type(owner).__mro__), owner) for name, each in vars(scope).items()}
    sets = {name: order(each) for name, each in members.items() if type(each) in {set, frozenset}}
    if not sets:
        return rule
    twin = copy.copy(owner)
    vars(twin).update(sets)
    return partial(rule.__func__, twin)


def _needs_order(values: Any) -> bool:
    """Return whether the hash of one of the values may differ between processes."""
    return not all(
        isinstance(each, int | float) or (isinstance(each, tuple | frozenset) and not _needs_order(each))
        for each in values
    )
