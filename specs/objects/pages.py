"""A persistent map of register values that is cheap to update, compare and hash."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, TypeAlias

from ...histories.values import Value, identity

Page: TypeAlias = Mapping[Any, tuple[Any, Value]]
"""A part of the map. Each value is paired with its identity, so that `true` and `1` differ."""

PAGES: Final = 64
"""The number of pages. A write copies one page."""


class Registers:
    """An immutable map from the identity of a key to its value.

    A long history produces one state per transaction, each with up to thousands of keys. Consecutive states therefore
    share all pages that were not written, and neither comparison nor hashing visits shared pages.
    """

    __slots__ = ("_hash", "_pages")

    def __init__(self, pages: tuple[Page, ...] = ({},) * PAGES, hash_value: int = 0) -> None:
        self._pages, self._hash = pages, hash_value

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Registers) and self._hash == other._hash and self._pages == other._pages

    def __hash__(self) -> int:
        return self._hash

    def get(self, register: Any, default: Value) -> Value:
        entry = self._pages[hash(register) % PAGES].get(register)
        return default if entry is None else entry[1]

    def with_value(self, register: Any, value: Value) -> Registers:
        """Return a copy in which `register` holds `value`."""
        page_index = hash(register) % PAGES
        page = dict(self._pages[page_index])
        entry = identity(value), value
        hash_value = self._hash ^ hash((register, entry[0]))
        if register in page:
            hash_value ^= hash((register, page[register][0]))
        page[register] = entry
        return Registers((*self._pages[:page_index], page, *self._pages[page_index + 1 :]), hash_value)

    def without(self, register: Any) -> Registers:
        """Return a copy in which `register` has its initial value."""
        page_index = hash(register) % PAGES
        page = dict(self._pages[page_index])
        if register not in page:
            return self
        hash_value = self._hash ^ hash((register, page.pop(register)[0]))
        return Registers((*self._pages[:page_index], page, *self._pages[page_index + 1 :]), hash_value)
