"""Runs a plan only until its clients have seen what a probe waits for."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from msgspec.structs import replace

from ....histories.event import Kind, Process
from ....histories.evidence import Evidence
from ....histories.history import HistoryBuilder
from ....histories.trace import Note
from ...plan import Phases, Plan
from ...simulator.kernel import Kernel
from ...simulator.run import Run, Simulator, evidence_of
from ...styles.calibration import counting_observers
from ...system import System


@dataclass(frozen=True, kw_only=True)
class PolledRun(Run):
    """A run with the counts of its events, as in `Calibration.counts`."""

    counts: Counter[str]


class _WatchedHistory(HistoryBuilder):
    """A history that stops its run at the first completion after which `is_done` holds."""

    def __init__(self, is_done: Callable[[Evidence], bool]) -> None:
        super().__init__()
        self._is_done = is_done
        self._kernel: Kernel

    def attach(self, kernel: Kernel) -> None:
        self._kernel = kernel

    def add(self, process: Process, kind: Kind, action: str, **fields: Any) -> int:
        index = super().add(process, kind, action, **fields)
        is_completion = isinstance(process, int) and kind is not Kind.INVOKE
        if is_completion and self._is_done_now():
            self._kernel.stop()
        return index

    def stops_at(self, note: Note) -> bool:
        """Return whether to stop at this note. A node may crash long before the next operation, if there is one."""
        return note.kind == "crash" and self._is_done_now()

    def _is_done_now(self) -> bool:
        return self._is_done(evidence_of(self._kernel, self._kernel.plan))


def run_until(plan: Plan, system: System, is_done: Callable[[Evidence], bool]) -> PolledRun:
    """Run a plan, and stop it once `is_done` holds after an operation, or after a crash."""
    history = _WatchedHistory(is_done)
    counts = Counter[str]()
    observers = counting_observers(counts)
    simulator = Simulator(system, watch=history.stops_at, history=history, observers=observers, on_begin=history.attach)
    return PolledRun(**vars(simulator.run(plan)), counts=counts)


def ending_at(plan: Plan, last_ns: int) -> Plan:
    """Return the plan without the operations after `last_ns`, and with time for one to finish. Until then it runs alike.

    It has no recovery phase, so that it cannot refute a claim about the time after the faults.
    """
    end_ns = last_ns + plan.client_timeout_ns
    operations = tuple(each for each in plan.operations if each.at_ns <= last_ns)
    return replace(plan, operations=operations, phases=Phases(end_ns, end_ns, end_ns, end_ns))
