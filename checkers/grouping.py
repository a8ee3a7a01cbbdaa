"""Things by what they have in common."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from typing import TypeVar

from ..histories.event import Operation
from ..histories.values import identity

T = TypeVar("T")
K = TypeVar("K", bound=Hashable)


def grouped(items: Iterable[T], key: Callable[[T], K]) -> dict[K, list[T]]:
    """Groups, and what is in each, keep the order in which they came."""
    found: dict[K, list[T]] = {}
    for item in items:
        found.setdefault(key(item), []).append(item)
    return found


def by_key(operations: Iterable[Operation]) -> dict[Hashable, list[Operation]]:
    """The operations on each key, by its identity."""
    return grouped(operations, lambda operation: identity(operation.key))


def by_session(operations: Iterable[Operation]) -> Iterable[list[Operation]]:
    """The operations of each session."""
    return grouped(operations, lambda operation: identity(operation.session)).values()


def element_of(update: Operation) -> tuple[Hashable, Hashable]:
    """What an operation writes, adds or removes: the identities of its key and its argument."""
    return identity(update.key), identity(update.argument)
