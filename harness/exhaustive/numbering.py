"""Small numbers in the place of large states."""

from __future__ import annotations

from collections.abc import Hashable
from typing import TypeVar

T = TypeVar("T")


class Numbering(list[T]):
    """The first thing that came with each key, in the order in which they came."""

    def __init__(self) -> None:
        super().__init__()
        self._numbers: dict[Hashable, int] = {}

    def number(self, key: Hashable | None, thing: T) -> int:
        """The place of the first thing with this key; one without a key is like no other."""
        number = len(self) if key is None else self._numbers.setdefault(key, len(self))
        if number == len(self):
            self.append(thing)
        return number
