"""Conversion between `Columns` and the row batches of the external sort."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy.typing as npt

from ..event import MISSING, NOTHING
from .builder import ColumnsBuilder
from .columns import KINDS, NO_TIME, Codes, Columns
from .external_sort import Batch, object_column


def batch_of(columns: Columns) -> Batch:
    """Return the events of `columns` as a batch of decoded values."""
    size, indices = len(columns.index), columns.index.tolist()
    return {
        "process": _decode(columns.processes, columns.process),
        "kind": _decode(KINDS, columns.kind),
        "action": _decode(columns.actions, columns.action),
        "key": _decode(columns.values, columns.key),
        "value": _decode(columns.values, columns.value, MISSING),
        "time": columns.time,
        "session": _decode(columns.sessions, columns.session),
        "node": _decode(columns.nodes, columns.node),
        "error": object_column(map(columns.errors.get, indices), size),
        "extra": object_column((columns.extras.get(index, NOTHING) for index in indices), size),
    }


def add_batch(batch: Batch, builder: ColumnsBuilder) -> None:
    """Append the events of `batch` to `builder`, ignoring any other columns."""
    names = ("process", "kind", "action", "key", "value", "session", "node", "error", "extra")
    fields = {name: batch[name].tolist() for name in names}
    builder.extend(time=[None if time == NO_TIME else time for time in batch["time"].tolist()], **fields)


def _decode(table: Sequence[Any], codes: Codes, absent: Any = None) -> npt.NDArray[Any]:
    return object_column((*table, absent), len(table) + 1)[codes]  # ABSENT (-1) selects the last element
