"""Extends a core with the writes that it observed, so that its explanation does not call those values unwritten."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from .containers import TAKE
from .lists import Integers
from .operations import NULL, Deed, Told
from .telling import ToldColumns


def with_origins(columns: ToldColumns, deeds: Iterable[Deed], rows: Integers, core: Iterable[int]) -> list[int]:
    """Return the core plus, transitively, one writer from `rows` for each value that it observed."""
    by_number = {deed.number: deed for deed in deeds}
    pairs = [number for number, deed in by_number.items() if deed.argument is Told.PAIR]
    is_pair = np.isin(columns.deed[rows], pairs)
    is_refused = is_pair & (columns.answer[rows] == -1)
    written = np.where(is_pair, columns.second[rows], columns.first[rows])
    writes = ~is_refused & ((written > 0) | is_pair | np.isin(columns.deed[rows], _silent(by_number.values())))
    order = np.argsort(written[writes], kind="stable")
    writers, values = rows[writes][order], written[writes][order]
    kept = dict.fromkeys(core)
    waiting = list(kept)
    for each in waiting:
        for value in _found(columns, by_number[int(columns.deed[each])], each):
            some = writers[slice(*np.searchsorted(values, (value, value + 1)))]
            if len(some) and (writer := _nearest(columns, some, each)) not in kept:
                kept[writer] = None
                waiting.append(writer)
    return list(kept)


def with_elements(columns: ToldColumns, rows: Integers, core: list[int]) -> list[int]:
    """Return a container's core plus all other operations on its elements and all pending takes."""
    elements = np.setdiff1d(np.concatenate((columns.first[core], columns.answer[core])), [NULL])
    is_lost = (columns.ended[rows] < 0) & (columns.deed[rows] == TAKE)
    return [*core, *rows[is_lost | np.isin(columns.first[rows], elements) | np.isin(columns.answer[rows], elements)]]


def _silent(deeds: Iterable[Deed]) -> list[int]:
    """Return the codes of the operation kinds that have no result, and therefore only write."""
    return [deed.number for deed in deeds if deed.answer is Told.NOTHING]


def _found(columns: ToldColumns, deed: Deed, each: int) -> Iterable[int]:
    answer = int(columns.answer[each])
    if deed.argument is Told.PAIR:
        return [] if answer == -1 else [int(columns.first[each])]
    if not columns.tells[each] or answer < 0:
        return []
    return [answer] if answer < columns.values else columns.lists.of(answer - columns.values)


def _nearest(columns: ToldColumns, writers: Integers, reader: int) -> int:
    """Return the last writer invoked in time for `reader`, preferring one that did not fail; else the first writer."""
    if len(writers) == 1:
        return int(writers[0])
    in_time = writers[columns.began[writers] < max(columns.ended[reader], columns.began[reader])]
    return int(next(some for some in (in_time[~columns.failed[in_time]], in_time, writers[:1]) if len(some))[-1])
