"""The table of linearizability monitors."""

from __future__ import annotations

from collections.abc import Mapping
from types import ModuleType
from typing import Final

from . import (
    appends,
    bag,
    counter,
    growing_set,
    log,
    permits,
    priority_queue,
    queue,
    register,
    stack,
    texts,
    tickets,
    unique_ids,
)

ALGORITHMS: Final[Mapping[str, ModuleType]] = {
    "appends": appends,
    "counter": counter,
    "growing-set": growing_set,
    "log": log,
    "permits": permits,
    "register": register,
    "texts": texts,
    "bag": bag,
    "priority-queue": priority_queue,
    "queue": queue,
    "stack": stack,
    "tickets": tickets,
    "unique-ids": unique_ids,
}
"""The monitor modules, keyed by the `kind` that a model declares in `acts_as`."""
