"""The options of history generation."""

from __future__ import annotations

from typing import Final

import msgspec

from ...histories.errors import UsageError, no_such
from ...histories.event import Missing
from ...histories.values import Value
from ..objects.registry import MODELS
from .planting import TWO_OBJECT_ANOMALIES

SCRIPT_PROCESSES: Final = 3
"""The number of processes that a script needs."""


class GenerationOptions(msgspec.Struct, frozen=True, kw_only=True):
    """The options for generating a history.

    Attributes:
        model: The name of a built-in model.
        operations: The number of operations. A planted anomaly may add a few.
        processes: The number of concurrent clients. Each invokes its next operation when the previous one completes.
        keys: The number of objects, or None for as many as the anomaly needs. With one object, events have no key.
        values: The number of distinct values written, or None for a unique value per write.
        pending: The fraction of operations that time out.
        failing: The fraction of operations that fail.
        anomaly: The anomaly to plant in the middle, or "" for none.
        size: The capacity of a queue or cache, the permits of a semaphore or the k of a relaxed queue. None selects the
            default.
        seed: The random seed.
    """

    model: str
    operations: int = 1000
    processes: int = 5
    keys: int | None = None
    values: int | None = None
    pending: float = 0.0
    failing: float = 0.0
    anomaly: str = ""
    size: int | None = None
    seed: int = 0

    def __post_init__(self) -> None:
        if self.model not in MODELS:
            raise no_such("model", self.model, sorted(MODELS))
        model = MODELS[self.model]
        if self.anomaly and self.anomaly not in model.anomalies:
            available = ", ".join(sorted(model.anomalies)) or "none"
            raise UsageError(f"cannot plant {self.anomaly!r} in {self.model}; available anomalies: {available}")
        if self.anomaly and self.processes < SCRIPT_PROCESSES:
            raise UsageError(f"an anomaly needs {SCRIPT_PROCESSES} processes, got {self.processes}")
        if min(self.operations, self.processes, self.objects, 1 if self.values is None else self.values) < 1:
            raise UsageError("operations, processes, keys and values must be at least 1")
        if self.anomaly in TWO_OBJECT_ANOMALIES and self.objects < 2:
            raise UsageError(f"{self.anomaly} needs 2 keys")
        if self.size is not None and (not model.is_sized or self.size < 1):
            sized = ", ".join(sorted(name for name, each in MODELS.items() if each.is_sized))
            raise UsageError(f"size must be at least 1, and applies only to {sized}")
        if self.anomaly and self.size and not model.can_plant(self.anomaly, self.size):
            raise UsageError(f"cannot plant {self.anomaly!r} in a {self.model} of size {self.size}; try 'duplicate'")
        if min(self.pending, self.failing) < 0 or self.pending + self.failing > 1:
            raise UsageError("the fractions of pending and failing operations, and their sum, must be between 0 and 1")

    @property
    def initial(self) -> Value | Missing:
        """The initial value to record in the header."""
        return MODELS[self.model].call_mix.initial if self.size is None else self.size

    @property
    def objects(self) -> int:
        """The number of objects."""
        return (2 if self.anomaly in TWO_OBJECT_ANOMALIES else 1) if self.keys is None else self.keys
