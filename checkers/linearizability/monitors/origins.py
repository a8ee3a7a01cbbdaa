"""Extends a core with the writes that it observed, so that its explanation does not call those values unwritten."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from .encoding import EncodedHistory
from .lists import Integers
from .operations import NULL, Encoding, OpKind
lazy from .containers import TAKE


def with_origins(columns: EncodedHistory, kinds: Iterable[OpKind], rows: Integers, core: Iterable[int]) -> list[int]:
    """Return the core plus, transitively, one writer from `rows` for each value that it observed."""
    by_number = {kind.number: kind for kind in kinds}
    pairs = [number for number, kind in by_number.items() if kind.argument is Encoding.PAIR]
    is_pair = np.isin(columns.kind[rows], pairs)
    is_failed_cas = is_pair & (columns.result[rows] == -1)
    written = np.where(is_pair, columns.second[rows], columns.first[rows])
    writes = ~is_failed_cas & ((written > 0) | is_pair | np.isin(columns.kind[rows], _write_only(by_number.values())))
    order = np.argsort(written[writes], kind="stable")
    writers, values = rows[writes][order], written[writes][order]
    included = dict.fromkeys(core)
    worklist = list(included)
    for each in worklist:
        for value in _observed_values(columns, by_number[int(columns.kind[each])], each):
            candidates = writers[slice(*np.searchsorted(values, (value, value + 1)))]
            if len(candidates) and (writer := _nearest(columns, candidates, each)) not in included:
                included[writer] = None
                worklist.append(writer)
    return list(included)


def with_elements(columns: EncodedHistory, rows: Integers, core: list[int]) -> list[int]:
    """Return a container's core plus all other operations on its elements and all pending takes."""
    elements = np.setdiff1d(np.concatenate((columns.first[core], columns.result[core])), [NULL])
    is_pending_take = (columns.ended[rows] < 0) & (columns.kind[rows] == TAKE)
    return [
        *core,
        *rows[is_pending_take | np.isin(columns.first[rows], elements) | np.isin(columns.result[rows], elements)],
    ]


def _write_only(kinds: Iterable[OpKind]) -> list[int]:
    """Return the codes of the operation kinds that have no result, and therefore only write."""
    return [kind.number for kind in kinds if kind.result is Encoding.NOTHING]


def _observed_values(columns: EncodedHistory, kind: OpKind, each: int) -> Iterable[int]:
    result = int(columns.result[each])
    if kind.argument is Encoding.PAIR:
        return [] if result == -1 else [int(columns.first[each])]
    if not columns.is_informative[each] or result < 0:
        return []
    return [result] if result < columns.values else columns.lists.of(result - columns.values)


def _nearest(columns: EncodedHistory, writers: Integers, reader: int) -> int:
    """Return the last writer invoked in time for `reader`, preferring one that did not fail; else the first writer."""
    if len(writers) == 1:
        return int(writers[0])
    in_time = writers[columns.began[writers] < max(columns.ended[reader], columns.began[reader])]
    return int(
        next(candidates for candidates in (in_time[~columns.failed[in_time]], in_time, writers[:1]) if len(candidates))[
            -1
        ]
    )
