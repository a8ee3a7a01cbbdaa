"""Runs a monitor in the Rust core. Long histories use threads, so keys are checked in parallel and Ctrl-C works."""

from __future__ import annotations

import os
from functools import partial
from typing import Any, Final
lazy from multiprocessing.pool import ThreadPool  # its threads do not block exit

import numpy as np

from .... import native
from ....specs.consistency.lattice import Contradiction
from .encoding import EncodedHistory
from .python_backend import MonitorResult

OPERATIONS_PER_THREAD_MIN: Final = 50_000
"""The minimum number of operations that justifies a thread."""


def decide(columns: EncodedHistory, algorithm: str) -> list[MonitorResult]:
    """Return the monitor's result for each object.

    Raises:
        Contradiction: The monitor produced an order that failed validation.
    """
    count = min(len(columns.kind) // OPERATIONS_PER_THREAD_MIN, len(columns.keys))
    if not count:
        return _decide_share(columns, algorithm, 1, 0)
    count = min(count, os.cpu_count() or 1)
    with ThreadPool(count) as pool:
        shares = pool.map(partial(_decide_share, columns, algorithm, count), range(count))
    return [shares[number % count][number // count] for number in range(len(columns.keys))]


def _decide_share(columns: EncodedHistory, algorithm: str, count: int, share: int) -> list[MonitorResult]:
    """Return the results for the objects whose index is `share` modulo `count`."""
    assert native.core is not None
    rows: Any = slice(None) if count == 1 else np.flatnonzero(columns.object % count == share)
    results: list[Any] = native.core.run_monitor(
        algorithm,
        (columns.object if count == 1 else columns.object[rows] // count, len(columns.keys[share::count])),
        columns.kind[rows],
        (columns.first[rows], columns.second[rows], columns.result[rows]),
        (columns.began[rows], columns.ended[rows], columns.failed[rows]),
        (*columns.lists, columns.values, columns.size),
    )
    if None in results:
        raise Contradiction(f"the {algorithm} monitor produced an invalid linearization")
    if count == 1:
        return results
    return [
        (None if operations is None else rows[operations], None if last is None else int(rows[last]))
        for operations, last in results
    ]
