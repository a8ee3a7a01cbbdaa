"""Who wrote what the operations of a core found: a story that left them out would say that nobody did."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from .containers import TAKE
from .lists import Integers
from .operations import NULL, Deed, Told
from .telling import ToldColumns


def with_origins(columns: ToldColumns, deeds: Iterable[Deed], rows: Integers, core: Iterable[int]) -> list[int]:
    """The core, a writer among these rows for each value that it found, and likewise for what those found."""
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
    """The core of a container, all else that was done to its elements, and the takes whose answers got lost."""
    elements = np.setdiff1d(np.concatenate((columns.first[core], columns.answer[core])), [NULL])
    is_lost = (columns.ended[rows] < 0) & (columns.deed[rows] == TAKE)
    return [*core, *rows[is_lost | np.isin(columns.first[rows], elements) | np.isin(columns.answer[rows], elements)]]


def _silent(deeds: Iterable[Deed]) -> list[int]:
    """Those that are only acknowledged, and so do nothing but write."""
    return [deed.number for deed in deeds if deed.answer is Told.NOTHING]


def _found(columns: ToldColumns, deed: Deed, each: int) -> Iterable[int]:
    answer = int(columns.answer[each])
    if deed.argument is Told.PAIR:
        return [] if answer == -1 else [int(columns.first[each])]
    if not columns.tells[each] or answer < 0:
        return []
    return [answer] if answer < columns.values else columns.lists.of(answer - columns.values)


def _nearest(columns: ToldColumns, writers: Integers, reader: int) -> int:
    """The last one that began in time, and did not fail if there is such a one; else the first."""
    if len(writers) == 1:
        return int(writers[0])
    in_time = writers[columns.began[writers] < max(columns.ended[reader], columns.began[reader])]
    return int(next(some for some in (in_time[~columns.failed[in_time]], in_time, writers[:1]) if len(some))[-1])
