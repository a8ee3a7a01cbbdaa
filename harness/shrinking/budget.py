"""The budget for shrinking a failure of nodes, of a service or of a Maelstrom program.

Replays differ in cost by a factor of thousands, so their number is a poor limit. A time limit would make the result
depend on the machine. The budget is therefore counted in *work*, which is computed from the run of each candidate: its
events and its process starts, weighted by what runs the nodes. The unit is one event of a Python node in the
simulator's own process. The weights are rough ratios of CPU time, and ignore the checker and how slow a handler is.

Shrinking ends when it has spent `WORK_MAX`, but not before `REPLAYS_MIN` replays, and at the latest after `REPLAYS_MAX`.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import inf
from typing import Final, NamedTuple

from ...histories.trace import Trace
from ..plan import Plan
from ..simulator.run import Run

WORK_MAX: Final = 2_000_000
"""About 10 CPU seconds."""

REPLAYS_MIN: Final = 50
"""About as many as it takes to cut off the end of a run, and to remove most of its faults and operations."""

REPLAYS_MAX: Final = 3_000


class Weights(NamedTuple):
    """The work of an event, of a start or restart of a node, and of a client."""

    event: int
    start: int = 0
    client: int = 0


PYTHON_NODES: Final = Weights(event=1)
HOSTED_NODES: Final = Weights(event=10)  # one process hosts all nodes, and outlives the run
GOROUTINE_NODES: Final = Weights(event=6, start=1_000)  # most events are idle wake-ups, which need no decoding
SERVICE_MACHINES: Final = Weights(event=20, start=2_000, client=2_000)  # each machine is a fork
EXECUTABLE_MACHINES: Final = Weights(event=60, start=15_000, client=2_000)  # a start makes hundreds of system calls
MAELSTROM_NODES: Final = Weights(event=20, start=5_000)  # a start usually loads an interpreter


@dataclass
class WorkBudget:
    """The work that one search may spend, and has spent. Whoever runs a candidate must `charge` its run."""

    weights: Weights = PYTHON_NODES
    limit: float = inf
    spent: int = 0

    @property
    def remaining(self) -> float:
        return self.limit - self.spent

    def charge(self, run: Run) -> None:
        """Add the work of a run, whether or not it failed."""
        self.charge_events(run.plan, run.evidence.trace, run.event_count)

    def charge_events(self, plan: Plan, trace: Trace, event_count: int) -> None:
        """Add the work of a run that has no `Run`, such as that of a script."""
        starts = len(trace.of_kind("start", "restart"))
        clients = len({operation.client for operation in plan.operations})
        self.spent += self.weights.event * event_count
        self.spent += self.weights.start * starts
        self.spent += self.weights.client * clients
