"""External merge sort of rows by integer columns: runs are sorted in memory, spilled in pages, and then merged."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import repeat
from typing import Any, Final, TypeAlias

import numpy as np
import numpy.typing as npt

from .pages import PageBuffer

Batch: TypeAlias = dict[str, npt.NDArray[Any]]
"""Columns of equal length, by name."""
Key: TypeAlias = tuple[int, ...]
"""The values of the sort columns in one row, most significant first."""

RUN_ROWS: Final = 1 << 16
"""The number of rows sorted in memory at once."""
PAGE_ROWS: Final = 1 << 11
"""The number of rows per spilled page. The merge holds about one page per run."""


class Sorter:
    """Collects batches of rows and yields them in sorted order. It can be iterated more than once."""

    def __init__(self, by: Sequence[str], spill_buffer: PageBuffer) -> None:
        self._by, self._buffer = by, spill_buffer
        self._run: list[Batch] = []
        self._size = 0
        self._first_keys: list[Key] = []

    def add(self, batch: Batch) -> None:
        self._run.append(batch)
        self._size += size_of(batch)
        if self._size >= RUN_ROWS:
            self._end_run()

    def _end_run(self) -> None:
        run = _sorted(self._run, self._by)
        for begin in range(0, self._size, PAGE_ROWS):
            page = take(run, slice(begin, begin + PAGE_ROWS))
            self._first_keys.append(tuple(int(page[name][0]) for name in self._by))
            self._buffer.put(page)
        self._run, self._size = [], 0

    def __iter__(self) -> Iterator[Batch]:
        if self._size:
            self._end_run()
        order = sorted(range(len(self._first_keys)), key=self._first_keys.__getitem__)
        bounds = [*(self._first_keys[index] for index in order[1:]), None][: len(order)]
        return merge_pages(zip(map(self._buffer.__getitem__, order), bounds, strict=True), self._by)


def merge_pages(pages: Iterable[tuple[Batch, Key | None]], by: Sequence[str]) -> Iterator[Batch]:
    """Yield the rows of all pages in sorted order.

    Each page comes with a lower bound on the keys of all later pages; the last page comes with None.
    """
    buffered: list[Batch] = []
    size = size_min = 0
    for page, bound in pages:
        buffered.append(page)
        size += size_of(page)
        if bound is not None and size < size_min:
            continue
        rows = _sorted(buffered, by)
        ready = size if bound is None else _count_before(rows, by, bound)
        if ready:
            yield take(rows, slice(ready))
        buffered, size = [{name: column[ready:].copy() for name, column in rows.items()}], size - ready
        size_min = 2 * size


def size_of(batch: Batch) -> int:
    """Return the number of rows in `batch`."""
    return len(next(iter(batch.values())))


def take(batch: Batch, rows: Any) -> Batch:
    """Return the rows selected by a slice, mask or index array."""
    return {name: column[rows] for name, column in batch.items()}


def concatenate(batches: Sequence[Batch]) -> Batch:
    if len(batches) == 1:
        return batches[0]
    return {name: np.concatenate([batch[name] for batch in batches]) for name in batches[0]}


def object_column(values: Iterable[Any], size: int) -> npt.NDArray[Any]:
    """Return `values` as an array of objects."""
    return np.fromiter(values, dtype=object, count=size)


def constant_column(value: Any, size: int) -> npt.NDArray[Any]:
    return object_column(repeat(value, size), size)


def _sorted(batches: Sequence[Batch], by: Sequence[str]) -> Batch:
    rows = concatenate(batches)
    order = np.lexsort([rows[name] for name in reversed(by)])
    return {name: column[order] for name, column in rows.items()}


def _count_before(rows: Batch, by: Sequence[str], key: Key) -> int:
    """Return the number of rows that sort before `key`."""
    less, equal = np.zeros(size_of(rows), dtype=np.bool_), np.ones(size_of(rows), dtype=np.bool_)
    for name, bound in zip(by, key, strict=True):
        less |= equal & (rows[name] < bound)
        equal &= rows[name] == bound
    return int(less.sum())
