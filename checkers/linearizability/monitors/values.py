"""Encodes arguments and results as integers for the monitors."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import chain
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from .... import native
from ....histories.columnar.columns import ABSENT, Codes, Table
from ....histories.values import Value, same
from ....specs.objects.bag import priority
from .lists import Integers, Lists, Narrow, concatenate_lists
from .operations import Encoding
from .parts import split_texts

NUMBER_MAX: Final = 2**30
"""The largest plain number. Offsets and counts never reach it, so it also stands for every larger or negative one."""

LIST_OFFSET: Final = 2**30
"""The provisional offset of list indices, used until the number of value codes is known."""

BATCH_SIZE: Final = 1 << 12
"""The number of values converted at a time, small enough to stay in the CPU cache."""

NOWHERE: Final = -2
"""The code of a value that does not occur in the history."""


class NotEncodable(Exception):  # not an error: the search takes over
    """Raised if a history contains something that the monitor does not support."""


class ValueCodes:
    """Encodes each value of a history as one integer.

    A value is encoded as its code in the history plus one, and the initial value (usually null) as 0. A plain number n
    is encoded as -1 - n, and a list as its index in `lists` plus the number of value codes.
    """

    def __init__(self, values: Sequence[Value], start: Value) -> None:
        self._values, self._start = values, start
        self._null = index_of(None, values)
        self._start_code = self._null if start is None else index_of(start, values)
        self._table: Table | None = None
        self._given: list[Narrow] = []
        self._lists: list[Lists] = []

    def encode(self, encoding: Encoding, codes: Narrow) -> Narrow:
        """Encode the values that have these codes in the history. ABSENT counts as null.

        Raises:
            NotEncodable: A value does not fit the encoding.
        """
        match encoding:
            case Encoding.NOTHING:
                return np.zeros_like(codes)
            case Encoding.EMPTY:
                return np.zeros_like(codes) if self._is_null(codes).all() else reject()
            case Encoding.VALUE | Encoding.PART:
                self._given.append(codes)
                return self._encode_values(codes)
            case Encoding.ELEMENT:
                encoded = self._encode_values(codes)
                return encoded if encoded.all() else reject()
            case Encoding.ONE:
                return self._map_distinct(codes, lambda distinct: _ones(self._decode(distinct)))
            case Encoding.NUMBER:
                return self._map_distinct(codes, self._as_numbers)
            case Encoding.BOOLEAN:
                return self._map_distinct(codes, lambda distinct: _booleans(self._decode(distinct)))
            case Encoding.LIST | Encoding.TEXT:
                convert = self._elements if encoding is Encoding.LIST else self._split
                return self._map_distinct(codes, lambda distinct: self._add_lists(convert(distinct)))
        raise NotEncodable

    def pairs(self, codes: Narrow) -> tuple[Narrow, Narrow]:
        """Encode the first and second item of each pair.

        Raises:
            NotEncodable: A value is not a pair.
        """
        distinct = self._distinct(codes)
        pairs: Any = self._decode(distinct)
        if not all(isinstance(pair, tuple) and len(pair) == 2 for pair in pairs):
            raise NotEncodable
        first, second = self._encode_values(self._codes([pair[at] for at in range(2) for pair in pairs])).reshape(2, -1)
        inverse = distinct.searchsorted(codes)
        return first[inverse], second[inverse]

    def ranks(self, codes: Narrow) -> Narrow:
        """Encode the rank of each element's priority as a plain number. Equal priorities share a rank.

        Raises:
            NotEncodable: An element has no priority.
        """
        return self._map_distinct(codes, lambda distinct: _ranks(self._decode(distinct)))

    @property
    def count(self) -> int:
        """The number of value codes."""
        return 1 + len(self._values if self._table is None else self._table.values)

    def rebase_lists(self, encoded: Narrow) -> Narrow:
        """Move list indices from their provisional offset to `count`, in place. Call this after all encoding."""
        return (
            np.subtract(encoded, LIST_OFFSET - self.count, out=encoded, where=encoded >= LIST_OFFSET)
            if self._lists
            else encoded
        )

    @property
    def lists(self) -> Lists:
        """All lists encoded so far."""
        return concatenate_lists(self._lists)

    def _as_numbers(self, codes: Integers) -> Integers:
        return np.concatenate(
            [_numbers(self._decode(batch)) for batch in np.array_split(codes, 1 + len(codes) // BATCH_SIZE)]
        )

    def _add_lists(self, lists: Lists) -> Integers:
        before = sum(each.size for each in self._lists)
        self._lists.append(lists)
        return np.arange(before, before + lists.size) + LIST_OFFSET

    def _split(self, codes: Integers) -> Lists:
        """Split these strings into parts. The initial value has no parts."""
        is_start = self._is_null(codes) if self._start is None else codes == self._start_code
        parts = split_texts(self._values, self._added(), codes[~is_start])
        if parts is None:
            raise NotEncodable
        sizes = np.zeros(len(codes), dtype=np.int64)
        sizes[~is_start] = np.diff(parts.starts)
        return Lists(np.add(parts.elements, 1, out=parts.elements), np.append([0], sizes.cumsum()))

    def _elements(self, codes: Integers) -> Lists:
        """Return the elements of these lists. Null counts as an empty list if it is the initial value."""
        if native.core is not None and not self._is_null(codes).any():
            matched = native.core.element_codes(tuple(self._values), self._added(), codes)
            if matched is not None:
                return Lists(np.add(matched[0], 1, out=matched[0]), matched[1])
        lists = [
            each if isinstance(each, tuple) else () if each is self._start else reject() for each in self._decode(codes)
        ]
        elements = self._encode_values(self._codes(list(chain.from_iterable(lists))))
        return Lists(elements, np.cumsum([0, *map(len, lists)], dtype=np.int64))

    def _added(self) -> Integers:
        """Return the distinct codes of the values encoded as VALUE or PART so far."""
        return np.flatnonzero(self._mask_of(*self._given)[:ABSENT])

    def _mask_of(self, *codes: Narrow) -> npt.NDArray[np.bool_]:
        """Return a mask of the values that occur in `codes`, with an extra last entry for ABSENT."""
        mask = np.zeros(len(self._values) + 1, dtype=np.bool_)
        for column in codes:
            mask[column] = True
        return mask

    def _encode_values(self, codes: Narrow) -> Narrow:
        is_null = self._is_null(codes)
        if self._start is None:
            return np.where(is_null, 0, codes + 1)
        return np.where(codes == self._start_code, 0, codes + 1) if not is_null.any() else reject()

    def _is_null(self, codes: Codes) -> npt.NDArray[np.bool_]:
        mask: npt.NDArray[np.bool_] = (codes == ABSENT) | (codes == self._null)
        return mask

    def _codes(self, values: Sequence[Value]) -> Narrow:
        """Return the codes of values, adding new codes for those that occur only inside other values."""
        if self._table is None:
            self._table = Table()
            self._table.codes(self._values)
            self._null = self._table.code(None)
            self._start_code = self._table.code(self._start)
        return self._table.codes(values).astype(np.int32)

    def _distinct(self, codes: Narrow) -> Integers:
        """Return the distinct codes in ascending order, which begins with ABSENT if it occurs."""
        return self._mask_of(codes - ABSENT).nonzero()[0] + ABSENT

    def _map_distinct(self, codes: Narrow, convert: Callable[[Integers], Integers]) -> Narrow:
        """Map `codes` through `convert`, which receives each distinct code once."""
        converted, distinct = np.zeros(len(self._values) + 1, dtype=np.int32), self._distinct(codes)
        converted[distinct] = convert(distinct)
        return converted[codes]

    def _decode(self, codes: Codes) -> list[Value]:
        return [None if code == ABSENT else self._values[code] for code in codes.tolist()]


def reject() -> Any:
    """Raise `NotEncodable` from inside an expression."""
    raise NotEncodable


def _numbers(values: Sequence[Value]) -> Integers:
    if set(map(type, values)) - {int}:
        raise NotEncodable
    try:
        numbers: Integers = np.array(values, dtype=np.int64)
    except OverflowError:
        numbers = np.array(values, dtype=np.object_).clip(-1, NUMBER_MAX).astype(np.int64)
    return -1 - np.where(numbers < 0, NUMBER_MAX, np.minimum(numbers, NUMBER_MAX))


def _ones(values: Sequence[Value]) -> Integers:
    if not all(each is None or same(each, 1) for each in values):
        raise NotEncodable
    return np.zeros(len(values), dtype=np.int64)


def _ranks(values: Sequence[Value]) -> Integers:
    if set(map(type, values)) <= {int}:
        with suppress(OverflowError):
            return -1 - np.unique(np.array(values, dtype=np.int64), return_inverse=True)[1].astype(np.int64)
    priorities = [found for found in map(priority, values) if found is not None]
    if len(priorities) < len(values):
        raise NotEncodable
    rank = {each: index for index, each in enumerate(sorted(set(priorities)))}
    return np.array([-1 - rank[each] for each in priorities], dtype=np.int64)


def _booleans(values: Sequence[Value]) -> Integers:
    if set(map(type, values)) - {bool}:
        raise NotEncodable
    return np.array([-2 if value else -1 for value in values], dtype=np.int64)


def index_of(wanted: Value, values: Sequence[object]) -> int:
    """Return the index of `wanted` in `values`, or NOWHERE. Unlike `list.index`, this distinguishes 1 from True."""
    at = -1
    while True:
        try:
            at = values.index(wanted, at + 1)
        except ValueError:
            return NOWHERE
        if same(values[at], wanted):
            return at
