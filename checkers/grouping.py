"""Helpers for grouping operations by key, session or element."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from typing import TypeVar

from ..histories.event import Operation
from ..histories.values import identity

T = TypeVar("T")
K = TypeVar("K", bound=Hashable)


def group_by(items: Iterable[T], key: Callable[[T], K]) -> dict[K, list[T]]:
    """Group items by `key`. Groups and their items keep their input order."""
    groups: dict[K, list[T]] = {}
    for item in items:
        groups.setdefault(key(item), []).append(item)
    return groups


def by_key(operations: Iterable[Operation]) -> dict[Hashable, list[Operation]]:
    """Group operations by the identity of their key."""
    return group_by(operations, lambda operation: identity(operation.key))


def by_session(operations: Iterable[Operation]) -> Iterable[list[Operation]]:
    """Group operations by session."""
    return group_by(operations, lambda operation: identity(operation.session)).values()


def element_of(update: Operation) -> tuple[Hashable, Hashable]:
    """Return the identities of an update's key and argument, which together name the element it affects."""
    return identity(update.key), identity(update.argument)
