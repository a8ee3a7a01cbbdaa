"""Connects the recorder of steps to the simulator."""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Mapping
from functools import partial
from typing import Any

from ...checkers.verdict import Verdict
from ...histories.event import Kind, Process
from ...histories.history import HistoryBuilder
from ...histories.steps import Step, StepRecord
from ...histories.trace import format_direction
from ...impl.node import Context
from ..plan import Plan
from ..programs.bridge.inspection import EffectStacks
from ..simulator.disk import NodeDisk
from ..simulator.incarnation import Incarnation
from ..simulator.kernel import Kernel
from ..simulator.node_incarnation import NodeIncarnation
from ..simulator.program_nodes import find_goroutine_connection
from ..simulator.routes import InFlight
from ..simulator.run import Run, Simulator
from ..system import System
from .go_lines import GoSteps
from .recorder import Breakpoint, RecordedCode, Recorder, printable
from .rerun import record_by_rerun


def record_steps(run: Run, system: System, verdicts: Mapping[str, Verdict]) -> StepRecord | None:
    """Run the plan of `run` again, and return its steps. Return None if the nodes are processes."""
    if run.is_service or run.plan.program:
        return None
    variant = system.variant(run.plan.variant, run.plan.mutants)

    def record_with(recorder: Recorder) -> StepRecord:
        return record_by_rerun(run, verdicts, recorder, partial(_run, run.plan, system, recorder, run.event_count))

    connection = find_goroutine_connection(variant)
    if connection is None:
        return record_with(Recorder(variant))
    inspection = EffectStacks()
    with connection.inspecting(inspection):
        return record_with(Recorder(variant, go=GoSteps(connection.executable, inspection)))


def run_to_step(plan: Plan, system: System, stop: Breakpoint) -> Run:
    """Run a plan, and enter the handler of one step through a debugger. Steps are numbered as in the record."""
    return _run(plan, system, Recorder(system.variant(plan.variant, plan.mutants), stop), None)


def _run(plan: Plan, system: System, recorder: Recorder, events_max: int | None) -> Run:
    history, probe = _LinkedHistory(recorder), _RecordingProbe(recorder)
    return Simulator(system, "full", history=history, events_max=events_max, probe=probe).run(plan)


class _LinkedHistory(HistoryBuilder):
    """A history builder that links each event to its step, and adds a step for each fault."""

    def __init__(self, recorder: Recorder) -> None:
        super().__init__()
        self._recorder = recorder

    def add(self, process: Process, kind: Kind, action: str, **fields: Any) -> int:
        step = self._recorder.call
        if process == "nemesis":
            targets = fields["value"]
            is_one_node = len(targets) == 1 and isinstance(targets[0], str) and ">" not in targets[0]
            detail = " | ".join(map(", ".join, targets)) if tuple in map(type, targets) else ", ".join(targets)
            detail += format_direction(fields["extra"])
            step = self._recorder.add(targets[0] if is_one_node else "", "fault", action, detail=detail)
        self._recorder.add_event(step, is_linked=process != "phases")
        return super().add(process, kind, action, **fields)


class _RecordingProbe:
    """The simulator's `Probe`.

    A deferred effect is preceded in the node's queue by a callback that records it, so the record follows the simulator
    instead of imitating it.
    """

    _kernel: Kernel

    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder
        self._codes: dict[Any, RecordedCode] = {}
        self._inboxes: defaultdict[Any, deque[InFlight]] = defaultdict(deque)
        self._indices: dict[int, int] = {}
        self._settled: Counter[int] = Counter()
        self._sending = 0
        self._resumed: tuple[Incarnation, Step, int] | None = None

    def begin(self, kernel: Kernel) -> None:
        self._kernel, self._recorder.now = kernel, lambda: kernel.now
        self._recorder.stop_run = kernel.stop

    def create(self, incarnation: Incarnation, factory: Any, context: Context) -> RecordedCode:
        code = self._code_of(incarnation)
        code.on_effect = partial(self._on_effect, incarnation)
        code.receive = partial(self._receive, incarnation)
        return code.create(factory, context)

    def _code_of(self, incarnation: Incarnation) -> RecordedCode:
        if incarnation not in self._codes:
            has_disk = isinstance(incarnation, NodeIncarnation)
            code = RecordedCode(self._recorder, incarnation.address, incarnation.clock, has_disk=has_disk)
            self._codes[incarnation] = code
        return self._codes[incarnation]

    def booted(self, incarnation: Incarnation, disk: NodeDisk, *, is_restart: bool) -> None:
        if is_restart or disk.stored or disk.damaged:  # a new node may have taken over a disk
            self._recorder.read_disk(self._recorder.add(incarnation.address, "restart"), disk)

    def ended(self, incarnation: Incarnation, reason: str, disk: NodeDisk | None = None) -> None:
        step = self._code_of(incarnation).crash(reason)
        if disk is not None:
            self._recorder.read_disk(step, disk)
        for flight in self._inboxes.pop(incarnation, ()):
            self.dropped(flight, "its receiver crashed before handling it")

    # --- effects

    def _on_effect(self, incarnation: Incarnation) -> None:
        if incarnation.busy:
            incarnation.postpone(self._apply, incarnation)
        else:
            self._apply(incarnation, self._recorder.call)

    def _apply(self, incarnation: Incarnation, step: Step | None = None) -> None:
        step = step or self._resuming_step(incarnation)
        effect = self._codes[incarnation].apply_next(
            step, lambda delay_ns: self._kernel.now + incarnation.clock.to_virtual_ns(delay_ns)
        )
        if effect.message is not None:
            self._sending = effect.message

    def _resuming_step(self, incarnation: Incarnation) -> Step:
        """Return the step for deferred effects: the sync that completed in this event, or else a `resume`."""
        event = len(self._kernel.order)
        if self._resumed is None or self._resumed[::2] != (incarnation, event):
            self._resumed = incarnation, self._recorder.add(incarnation.address, "resume"), event
        return self._resumed[1]

    def synced(self, incarnation: Incarnation) -> None:
        self._resumed = incarnation, self._codes[incarnation].complete_sync(), len(self._kernel.order)

    def retimed(self, incarnation: Incarnation, expiries: dict[str, int]) -> None:
        if expiries:
            timers = {printable(name): due for name, due in expiries.items()}
            self._recorder.add(incarnation.address, "fault", "clock-rate", detail=incarnation.address, timers=timers)

    # --- messages

    def sent(self, flight: InFlight) -> None:
        self._indices[flight.message_id] = self._sending

    def arrived(self, flight: InFlight) -> None:
        self._inboxes[flight.receiver].append(flight)

    def _receive(self, incarnation: Incarnation) -> int:
        return self._settle(self._inboxes[incarnation].popleft(), "")

    def dropped(self, flight: InFlight, reason: str) -> None:
        self._settle(flight, reason)

    def _settle(self, flight: InFlight, dropped: str) -> int:
        index = self._indices[flight.message_id]
        self._settled[index] += 1
        is_last_copy = bool(flight.dropped_by) or self._settled[index] >= len(flight.delays)
        self._recorder.settle(index, dropped=dropped, is_last_copy=is_last_copy)
        return index
