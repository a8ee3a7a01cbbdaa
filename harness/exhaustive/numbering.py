"""Interning of large states as small integers."""

from __future__ import annotations

from collections.abc import Hashable
from typing import TypeVar

T = TypeVar("T")


class Numbering(list[T]):
    """A list of the first value seen for each key, in order of arrival."""

    def __init__(self) -> None:
        super().__init__()
        self._numbers: dict[Hashable, int] = {}

    def number(self, key: Hashable | None, value: T) -> int:
        """Return the index for `key`, appending `value` if the key is new. A key of None is always new."""
        number = len(self) if key is None else self._numbers.setdefault(key, len(self))
        if number == len(self):
            self.append(value)
        return number
