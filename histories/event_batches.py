"""Conversion between `Columns` and the row batches of the external sort."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy.typing as npt

from .builder import ColumnsBuilder
from .columns import KINDS, NO_TIME, Codes, Columns
from .event import MISSING, NOTHING
from .sorting import Batch, objects


def batch_of(columns: Columns) -> Batch:
    """Return the events of `columns` as a batch of decoded values."""
    size, places = len(columns.index), columns.index.tolist()
    return {
        "process": _told(columns.processes, columns.process),
        "kind": _told(KINDS, columns.kind),
        "action": _told(columns.actions, columns.action),
        "key": _told(columns.values, columns.key),
        "value": _told(columns.values, columns.value, MISSING),
        "time": columns.time,
        "session": _told(columns.sessions, columns.session),
        "node": _told(columns.nodes, columns.node),
        "error": objects(map(columns.errors.get, places), size),
        "extra": objects((columns.extras.get(place, NOTHING) for place in places), size),
    }


def add_batch(batch: Batch, builder: ColumnsBuilder) -> None:
    """Append the events of `batch` to `builder`, ignoring any other columns."""
    names = ("process", "kind", "action", "key", "value", "session", "node", "error", "extra")
    fields = {name: batch[name].tolist() for name in names}
    builder.extend(time=[None if time == NO_TIME else time for time in batch["time"].tolist()], **fields)


def _told(table: Sequence[Any], codes: Codes, absent: Any = None) -> npt.NDArray[Any]:
    return objects((*table, absent), len(table) + 1)[codes]  # ABSENT (-1) selects the last element
