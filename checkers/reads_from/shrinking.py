"""Shrinking an anomaly of a long history, at a cost that depends on the anomaly and not on the history."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Final

import numpy as np

from ..verdict import Anomaly
from .explain import Subhistories, minimal_anomaly
from .relation import ReadsFrom, restrict

WHOLE_TRANSACTIONS_MAX: Final = 1_000
"""A history with at most this many transactions is not narrowed down before its anomaly is shrunk."""
SHRINK_TRANSACTIONS_MAX: Final = 64
"""The size of the largest anomaly that is shrunk. Shrinking takes up to cubic time."""
CLOSURE_ROUNDS_MAX: Final = 16
"""The length of the longest chain of transactions that read from each other for which narrowing down pays."""


def shrunk_anomaly(
    relation: ReadsFrom, involved: Iterable[int], find: Callable[[ReadsFrom], Anomaly | None]
) -> Anomaly:
    """Return the result of `minimal_anomaly`, or for a very large anomaly the one that `involved` exhibits."""
    rows = list(involved)
    is_large = len(rows) > SHRINK_TRANSACTIONS_MAX
    part = _closure(relation, rows) if is_large or len(relation) > WHOLE_TRANSACTIONS_MAX else None
    if part is None or (anomaly := find(part)) is None:
        return minimal_anomaly(relation, rows, find)
    if not is_large:
        return minimal_anomaly(part, np.flatnonzero(np.isin(part.numbers, relation.numbers[rows])).tolist(), find)
    parts = Subhistories(part)
    return replace(anomaly, history=parts.history(parts.closure(parts.invocations)))


def _closure(relation: ReadsFrom, rows: list[int]) -> ReadsFrom | None:
    """Return these transactions and those that they read from, or None if that takes too many rounds."""
    is_chosen = np.zeros(len(relation), dtype=np.bool_)
    is_chosen[rows] = True
    reader, _, source = relation.reads[relation.reads[:, 2] >= 0].T
    for _ in range(CLOSURE_ROUNDS_MAX):
        missing = source[is_chosen[reader] & ~is_chosen[source]]
        if not len(missing):
            return restrict(relation, np.flatnonzero(is_chosen))
        is_chosen[missing] = True
    return None
