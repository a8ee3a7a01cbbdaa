"""Columns as text, many lines at a time: whatever events have in common is spelt once."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import chain
from typing import Any, Final, TypeAlias

from ..columns import ABSENT, NO_TIME, Codes, Columns

Spell: TypeAlias = Callable[[int], str]
"""The text of a code, with whatever stands before it in a line."""

LINES: Final = 4096
"""How many are made at a time."""
_KEPT_MAX: Final = 1 << 16
"""How many texts of a column are remembered."""


def spelt(*columns: tuple[Codes, Spell]) -> Iterator[bytes]:
    """Lines, many at a time: each is what its codes in these columns are spelt as, one after the other."""
    texts = [(codes, _Texts(spell)) for codes, spell in columns]
    for begin in range(0, len(columns[0][0]), LINES):
        parts = [map(known.__getitem__, codes[begin : begin + LINES].tolist()) for codes, known in texts]
        yield "".join(chain.from_iterable(zip(*parts, strict=True))).encode()


class _Texts(dict[int, str]):
    """The texts that were spelt last."""

    def __init__(self, spell: Spell) -> None:
        super().__init__()
        self._spell = spell

    def __missing__(self, code: int) -> str:
        if len(self) >= _KEPT_MAX:
            self.clear()
        text = self[code] = self._spell(code)
        return text


def optional(before: str, table: Sequence[Any], spell: Callable[[Any], str]) -> Spell:
    """What an event may have: the value of its code, with what stands before it, or nothing."""
    return lambda code: "" if code == ABSENT else before + spell(table[code])


def time_after(before: str) -> Spell:
    """The time, with what stands before it; nothing where an event has none."""
    return lambda time: "" if time == NO_TIME else f"{before}{time}"


def rest_of(columns: Columns, end: str, spell: Callable[[int], str]) -> tuple[Codes, Spell]:
    """The last column: what `spell` says of an index whose event has an error or extra fields, and how a line ends."""
    unusual = columns.errors.keys() | columns.extras.keys()
    return columns.index, lambda index: spell(index) + end if index in unusual else end
