"""Executes a plan on real servers: operations under faults, healing, a quiet period, and the final reads."""

from __future__ import annotations

import sched
import threading
import time
from collections import Counter
from collections.abc import Callable, Collection, Sequence
from concurrent.futures import FIRST_EXCEPTION, Future, wait
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from ...histories.event import PHASES, Kind
from ...histories.history import Header
from ...histories.recorder import record
from ...impl.node import MS, SECOND
from ...specs.model import Model
from ..plan import Fault, Plan, PlannedOperation
from ..simulator.nemesis import fault_targets
from .clients import LiveClient, in_background
from .faults import EndFault, FaultTargets

OVERDUE_MAX_NS: Final = 250 * MS
"""An operation that is overdue by more than this is skipped, so that a timeout is not followed by a burst."""

RETRY_DELAY_NS: Final = 100 * MS
"""The delay before a failed final read is retried."""


@dataclass
class InjectedFault:
    """A fault as it was injected: its targets, its start and end times, and whether it had an effect."""

    fault: Fault
    begin_ns: int
    end_ns: int = 0
    fired: bool = False


class LiveRun:
    """One run, recorded to a file as it happens.

    Attributes:
        targets, plan, path: The servers, the plan, and the history file.
        faults: The injected faults, in order of their start.
        results: The result of each successful operation, as text.
        omitted: The number of optional results that are not in the history, by action.
        read, unread: The final reads that succeeded, and those that never did.
    """

    def __init__(
        self, targets: FaultTargets, plan: Plan, path: Path, header: Header, definite: tuple[type[BaseException], ...]
    ) -> None:
        self.faults: list[InjectedFault] = []
        self.results: list[str] = []
        self.omitted: Counter[str] = Counter()
        self.read: list[PlannedOperation] = []
        self.unread: list[PlannedOperation] = []
        self.targets, self.plan, self.path = targets, plan, path
        self._active_faults: dict[int, EndFault] = {}
        self._stopped = threading.Event()
        self._scheduler = sched.scheduler(self._now_ns, self._sleep)
        self._origin_ns = time.monotonic_ns()
        self._recorder = record(path, header=header, definite=definite, clock=self._now_ns)
        self._client_futures: list[Future[None]] = []

    def perform(self, ask: Callable[..., Any], model: Model[Any], left_out: Collection[str]) -> None:
        """Execute the plan, skipping the kinds of fault in `left_out`.

        Raises:
            UsageError: A result is not a JSON value, or a server cannot be restarted.
        """
        plan, phases = self.plan, self.plan.phases
        clients = {
            number: LiveClient(ask, model, self._recorder, plan.client_timeout_ns / SECOND)
            for number in sorted({each.client for each in plan.operations})
        }

        def start(work: Callable[[LiveClient, Sequence[PlannedOperation]], None], *, final: bool) -> None:
            due = [each for each in plan.operations if (each.at_ns >= phases.final_ns) is final]
            self._client_futures = [
                in_background(work, client, [each for each in due if each.client == number])
                for number, client in clients.items()
            ]

        try:
            self._phase("storm")
            start(self._run_on_schedule, final=False)
            for fault in plan.faults:
                if fault.fault not in left_out:
                    self._scheduler.enterabs(fault.at_ns or 0, 1, self._begin, (fault,))
            self._scheduler.run()
            self._sleep(phases.heal_ns - self._now_ns())
            self._phase("heal")
            for node in self.targets.nodes.values():
                node.start()
            self._join()
            self._phase("quiet")
            self._sleep(phases.final_ns - phases.quiet_ns)
            self._phase("final")
            start(self._run_final_reads, final=True)
            self._join()
        finally:
            self._stopped.set()
            self._recorder.close()
            for client in clients.values():
                client.close()
                self.results += client.results
                self.omitted += client.optional.omitted
            for end in self._active_faults.values():
                end()

    def _now_ns(self) -> int:
        return time.monotonic_ns() - self._origin_ns

    def _sleep(self, time_ns: float) -> None:
        """Sleep, but raise immediately if a client thread fails."""
        until_ns = self._now_ns() + time_ns
        for client in wait(self._client_futures, max(0, time_ns) / SECOND, FIRST_EXCEPTION).done:
            client.result()
        time.sleep(max(0, until_ns - self._now_ns()) / SECOND)

    def _join(self) -> None:
        for client in self._client_futures:
            client.result()

    def _phase(self, name: str) -> None:
        self._recorder.event(PHASES, Kind.INFO, name)

    # --- faults

    def _begin(self, planned: Fault) -> None:
        fault, number, heal_ns = self.targets.resolve_targets(planned), len(self.faults), self.plan.phases.heal_ns
        self.faults.append(InjectedFault(fault, self._now_ns()))
        self._recorder.event("nemesis", Kind.INFO, fault.fault, value=fault_targets(fault))
        self._active_faults[number] = self.targets.begin(fault)
        lasts_ns = heal_ns if fault.undo_after_ns is None or fault.fault == "clock-step" else fault.undo_after_ns
        self._scheduler.enterabs(min(heal_ns, self.faults[number].begin_ns + lasts_ns), 0, self._end, (number,))

    def _end(self, number: int) -> None:
        injected = self.faults[number]
        injected.fired = self._active_faults.pop(number)()
        injected.end_ns = self._now_ns()
        if injected.fault.fault != "clock-step":
            self._recorder.event(
                "nemesis", Kind.INFO, f"undo-{injected.fault.fault}", value=fault_targets(injected.fault)
            )

    # --- clients

    def _run_on_schedule(self, client: LiveClient, operations: Sequence[PlannedOperation]) -> None:
        for planned in operations:
            early_ns = planned.at_ns - self._now_ns()
            if self._stopped.wait(max(0, early_ns) / SECOND):
                return
            if early_ns > -OVERDUE_MAX_NS or planned is operations[0]:
                client.perform(planned, self.targets.nodes[planned.node].server)

    def _run_final_reads(self, client: LiveClient, reads: Sequence[PlannedOperation]) -> None:
        """Retry each read, as a new operation, until it succeeds or the recovery time is over."""
        deadline_ns = self._now_ns() + self.plan.phases.end_ns - self.plan.phases.final_ns
        for number, planned in enumerate(reads):
            while not client.perform(planned, self.targets.nodes[planned.node].server):
                if self._now_ns() > deadline_ns or self._stopped.wait(RETRY_DELAY_NS / SECOND):
                    self.unread.extend(reads[number:])
                    return
            self.read.append(planned)
