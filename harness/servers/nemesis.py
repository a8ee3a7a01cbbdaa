"""Begins and ends the faults of a plan in real time, and records them in the history."""

from __future__ import annotations

import sched
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field

from ...histories.event import Kind
from ...histories.recorder import Recorder
from ..plan import Fault
from ..simulator.nemesis import fault_targets
from .faults import FaultTargets, reported_name
from .network import EndFault


@dataclass
class InjectedFault:
    """A fault as it was injected, with its resolved targets.

    Attributes:
        begin_ns, end_ns: The times at which upheld began to inject it, and had ended it.
        fired, detail, is_contradicted, was_all_synced: Its `Effect`.
        in_force_ns: The times between which it was fully in force.
        name: Its name in verdicts.
        log_sizes: The size of each node's log at `begin_ns`.
    """

    fault: Fault
    begin_ns: int
    end_ns: int = 0
    fired: bool = False
    detail: str = ""
    is_contradicted: bool = False
    in_force_ns: tuple[int, int] = (0, 0)
    name: str = ""
    log_sizes: dict[str, int] = field(default_factory=dict)
    was_all_synced: bool = False


class Nemesis:
    """Injects faults from the calling thread, so each waits until an earlier one has begun or ended.

    Attributes:
        faults: The injected faults, in order of their start.
    """

    def __init__(
        self, targets: FaultTargets, recorder: Recorder, now_ns: Callable[[], int], sleep: Callable[[float], None]
    ) -> None:
        self.faults: list[InjectedFault] = []
        self._targets, self._recorder, self._now_ns = targets, recorder, now_ns
        self._scheduler = sched.scheduler(now_ns, sleep)
        self._active: dict[int, EndFault] = {}

    @property
    def is_active(self) -> bool:
        """Whether a fault is in force."""
        return bool(self._active)

    def inject(self, faults: Iterable[Fault], start_ns: int, heal_ns: int) -> None:
        """Inject the faults at their times after `start_ns`, and return when all have ended, by `heal_ns`."""
        for fault in faults:
            self._scheduler.enterabs(start_ns + (fault.at_ns or 0), 1, self._begin, (fault, heal_ns))
        self._scheduler.run()

    def abandon(self) -> None:
        """End the faults of a run that ended early. Errors are dropped, since the run's own is the one to report."""
        for number in list(self._active):
            with suppress(Exception):
                self._end(number, self._now_ns())

    def _begin(self, planned: Fault, heal_ns: int) -> None:
        fault, number = self._targets.resolve_targets(planned), len(self.faults)
        sizes = {server.name: server.log.stat().st_size for server in self._targets.servers}
        injected = InjectedFault(fault, self._now_ns(), self._now_ns(), name=reported_name(planned), log_sizes=sizes)
        self.faults.append(injected)
        if injected.begin_ns > heal_ns:
            injected.detail = "it came too late, because an earlier fault or the search for the leader took too long"
            return
        self._recorder.event("nemesis", Kind.INFO, fault.fault, value=fault_targets(fault))
        self._active[number] = self._targets.begin(fault)
        lasts_ns = heal_ns if fault.undo_after_ns is None or fault.fault == "clock-step" else fault.undo_after_ns
        self._scheduler.enterabs(min(heal_ns, injected.begin_ns + lasts_ns), 0, self._end, (number, self._now_ns()))

    def _end(self, number: int, in_force_since_ns: int) -> None:
        injected = self.faults[number]
        injected.in_force_ns = in_force_since_ns, self._now_ns()
        injected.fired, injected.detail, injected.is_contradicted, injected.was_all_synced = self._active.pop(number)()
        injected.end_ns, fault = self._now_ns(), injected.fault
        if fault.fault != "clock-step":
            self._recorder.event("nemesis", Kind.INFO, f"undo-{fault.fault}", value=fault_targets(fault))
