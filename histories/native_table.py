"""A table of values that the native core adds to, too: it keeps them as JSON, and objects are made of those that are needed."""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from typing import Any, Final, TypeAlias
from unicodedata import normalize

import msgspec
import numpy as np
import numpy.typing as npt

from .. import native
from .columns import ABSENT, Table, Words
from .values import Map, Value, to_json

Scalar: TypeAlias = int | str | bool | None
PlainValue: TypeAlias = Scalar | tuple[Scalar | tuple[Scalar | tuple[Scalar, ...], ...], ...]
"""As deep as a transaction that reads lists."""

PLAIN_VALUES: Final[msgspec.json.Decoder[list[Any]]] = msgspec.json.Decoder(list[PlainValue | dict[str, Scalar]])


class NativeTable:
    """Goes on where a `Table` is, and gives the codes that it would give.

    Attributes:
        texts: all values, in the native core.
        given: by their codes, those that Python met first; they need not be plain.
    """

    def __init__(self, table: Table) -> None:
        assert native.core is not None
        self.texts = native.core.Texts()
        self.given: dict[int, Value] = {}
        self._names: dict[frozenset[str], tuple[str, ...]] = {}
        self._own, self._codes = table, array("i", [ABSENT])  # the code here of each code there, from ABSENT on
        self._share()

    def code(self, value: Any) -> int:
        """The code of this value, a new one if it was never seen."""
        place = self._own.code(value) + 1
        if place == len(self._codes):
            self._share()
        return self._codes[place]

    def codes(self, values: Sequence[Any]) -> npt.NDArray[np.int32]:
        """The codes of many."""
        places = self._own.codes(values) + 1
        self._share()
        return np.frombuffer(self._codes, dtype=np.int32)[places]

    @property
    def values(self) -> list[Any]:
        """All of them."""
        return self.take(np.arange(len(self.texts)))

    def take(self, codes: npt.NDArray[np.int64]) -> list[Any]:
        """The values of these codes."""
        is_given = np.zeros(len(self.texts), dtype=np.bool_)
        is_given[[*self.given]] = True
        text = self.texts.array(np.where(is_given[codes], ABSENT, codes))
        values: list[Any] = PLAIN_VALUES.decode(text)
        if b"{" in text:
            values = [Map(each) if type(each) is dict else each for each in values]
        places = np.flatnonzero(is_given[codes])
        for place, code in zip(places.tolist(), codes[places].tolist(), strict=True):
            values[place] = self.given[code]
        return values

    def _spelled(self, value: Any) -> Any:
        """So that equal values are equal texts: a map has its names in the order of the first one with these names."""
        if type(value) is not Map:
            return normalize("NFC", value) if isinstance(self._own, Words) else value
        if (names := frozenset(value)) not in self._names:
            self._names[names] = tuple(value)
            self.texts.know("".join(map(to_json, value)))
        return Map({name: value[name] for name in self._names[names]})

    def _share(self) -> None:
        for value in self._own.values[len(self._codes) - 1 :]:
            new = len(self.texts)
            code = self.texts.code(to_json(self._spelled(value)))
            self._codes.append(code)
            if code == new:
                self.given[code] = value
