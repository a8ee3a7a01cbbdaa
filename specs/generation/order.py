"""What kind of history somebody wants."""

from __future__ import annotations

from typing import Final

import msgspec

from ...histories.errors import UsageError, no_such
from ...histories.event import Missing
from ...histories.values import Value
from ..objects.registry import MODELS
from .planting import SCENES, TWO_THINGS
from .workloads import WORKLOADS

SIZED: Final = ("blocking-queue", "bounded-queue", "lru-cache", "relaxed-queue", "semaphore")

ACTORS: Final = 3
"""How many processes a scene needs."""


class Order(msgspec.Struct, frozen=True, kw_only=True):
    """What kind of history is wanted.

    Attributes:
        model: the name of a model.
        operations: how many; a planted anomaly may need a few more.
        processes: how many clients there are at a time; each begins its next operation when the last one has ended.
        keys: how many objects; where there is one, the events name no key. None: as many as are needed.
        values: how many different values are written; None: every write has one of its own.
        pending: the share of operations whose outcome nobody knows.
        failing: the share of operations that fail.
        anomaly: what is planted in the middle; "" for nothing.
        size: the room of a queue or cache, the permits of a semaphore, the k of a relaxed queue; None: as the model has it.
        seed: of all luck.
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
        if self.anomaly and self.anomaly not in SCENES[self.model]:
            raise UsageError(
                f"no {self.anomaly!r} fits {self.model}; there are {', '.join(sorted(SCENES[self.model]))}"
            )
        if self.anomaly and self.processes < ACTORS:
            raise UsageError(f"an anomaly needs {ACTORS} processes, and there are {self.processes}")
        if min(self.operations, self.processes, self.things, 1 if self.values is None else self.values) < 1:
            raise UsageError("operations, processes, keys and values are at least 1")
        if self.anomaly in TWO_THINGS and self.things < 2:
            raise UsageError(f"{self.anomaly} needs 2 keys")
        if self.size is not None and (self.model not in SIZED or self.size < 1):
            raise UsageError(f"a size is at least 1, and is for {', '.join(SIZED)}")
        if self.anomaly == "out-of-order" and self.size and (self.size > 1) == (self.model == "relaxed-queue"):
            raise UsageError(f"no 'out-of-order' fits a {self.model} of size {self.size}; plant a 'duplicate'")
        if min(self.pending, self.failing) < 0 or self.pending + self.failing > 1:
            raise UsageError("the shares of pending and of failing operations are between 0 and 1, and so is their sum")

    @property
    def initial(self) -> Value | Missing:
        """What the header says of the start of objects."""
        return WORKLOADS[self.model].initial if self.size is None else self.size

    @property
    def things(self) -> int:
        """How many objects there are."""
        return (2 if self.anomaly in TWO_THINGS else 1) if self.keys is None else self.keys
