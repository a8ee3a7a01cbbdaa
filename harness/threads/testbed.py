"""Runs one object under test, first in a single thread and then concurrently, and shrinks failures."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided
from ...histories.errors import UsageError
from ...histories.event import Event, Kind, Missing
from .control.points import Points
from .control.scheduler import Scheduler
from .control.shared_state import SharedState
from .execution import Raised, StressRun, execute, format_error
from .modeled.programs import sequential_programs
from .modeled.subject import Subject
from .modeled.verdicts import check
from .plan import Script, StressPlan, Switch, ThreadOperation, script_of, thread_name
from .search.shrink import shrink_plan

CALL_ERRORS: Final = (TypeError, AttributeError, NameError, ImportError, NotImplementedError)
"""Exceptions that indicate a wrong call, and are never a valid result of the object."""

REPLAYS: Final = 3
"""The number of attempts to reproduce a shrunk failure."""


class CheckedRun(NamedTuple):
    """A run and its verdict.

    Attributes:
        plan: The plan, with all switches that were made.
        execution: The recording.
        verdict: The problem with the run, or None if there is none.
    """

    plan: StressPlan
    execution: StressRun
    verdict: Refuted | Undecided | None


@dataclass(frozen=True, kw_only=True)
class Testbed:
    """Everything needed to run one object.

    Attributes:
        subject: The object and its model.
        points: The switch points.
        template: A plan without operations, used as a template.
        shared_state: The shared state to restore before each run.
    """

    subject: Subject
    points: Points
    template: StressPlan
    shared_state: SharedState

    def run(
        self, operations: Sequence[ThreadOperation], script: Script, *, gil_points_only: bool = False
    ) -> CheckedRun:
        """Run the operations and check the history. `gil_points_only` is passed to the scheduler."""
        execution = self._execute(operations, script, gil_points_only=gil_points_only)
        verdict = check(execution, self.subject.model, self.blocks_when_alone, self.template.consistency)
        plan = replace(self.template, operations=tuple(operations), switches=tuple(execution.switches))
        return CheckedRun(plan, execution, verdict)

    def _execute(
        self, operations: Sequence[ThreadOperation], script: Script, *, gil_points_only: bool = False
    ) -> StressRun:
        self.shared_state.restore()
        return execute(self.subject, operations, Scheduler(script, self.points, gil_points_only=gil_points_only))

    def blocks_when_alone(self, additions: Sequence[Event], waiting: Sequence[Event]) -> bool:
        """Return whether the `waiting` operations also block after a single thread has performed the `additions`."""
        program = [_to_operation(event, thread=0) for event in additions]
        program += [_to_operation(event, thread=at, last=True) for at, event in enumerate(waiting)]
        execution = self._execute(program, lambda *_: None)
        return len(execution.stuck) == len(waiting)

    def run_sequentially(self) -> CheckedRun:
        """Run the object in a single thread to learn its expected exceptions. Return the failing run, or the last one.

        Raises:
            UsageError: One action never works although others do, or instances share state.
        """
        first, *others = sequential_programs(self.subject)
        checked = self._run_sequential_program(first)
        if isinstance(checked.verdict, Refuted):
            return checked
        if isinstance(self._run_sequential_program(first).verdict, Refuted):
            raise UsageError(
                f"a new {self.subject.name} starts with the state of the previous one. Make the factory "
                "clear the shared state, such as a file or a database"
            )
        for program in others:
            checked = self._run_sequential_program(program)
            if isinstance(checked.verdict, Refuted):
                break
        return checked

    def _run_sequential_program(self, program: Sequence[ThreadOperation]) -> CheckedRun:
        call_errors: list[Raised] = []
        while True:
            checked = self.run(program, lambda _operation, _step, _threads: None)
            self.subject.working.update(
                event.action for event in checked.execution.events if event.kind is Kind.OK and event.error is None
            )
            raised = next(iter(checked.execution.raised), None)
            if raised is not None and isinstance(raised.error, Exception):
                call_errors += [raised] if isinstance(raised.error, CALL_ERRORS) else []
                self.subject.expected_errors.setdefault(raised.operation.action, []).append(type(raised.error))
                continue
            problem = raised or next(iter(call_errors), None)
            if problem is None or (raised is None and not self.subject.working):
                return checked
            raise UsageError(
                f"{problem.operation.action} does not work, even in a single thread: "
                f"{format_error(problem.error)}{problem.where}. Name another method with --call, or adapt it with --invoke"
            ) from problem.error

    def shrink(self, checked: CheckedRun) -> CheckedRun:
        """Return the shrunk failure, or the original one with a note if its schedule does not reproduce it."""
        assert isinstance(checked.verdict, Refuted), "there is no failure to shrink"
        kind, gil_points_only = checked.verdict.anomaly.kind, self.is_possible_with_gil(checked)

        def rerun(plan: StressPlan) -> CheckedRun:
            return self.run(plan.operations, script_of(plan.switches), gil_points_only=gil_points_only)

        def fails(plan: StressPlan) -> bool:
            verdict = rerun(plan).verdict
            return isinstance(verdict, Refuted) and verdict.anomaly.kind == kind

        shrunk = shrink_plan(checked.plan, fails, self.survey)
        for _ in range(REPLAYS):
            replayed = rerun(shrunk)
            if isinstance(replayed.verdict, Refuted) and replayed.verdict.anomaly.kind == kind:
                return replayed
        note = "its schedule does not reproduce it: the object's behavior depends on more than the thread schedule"
        return with_note(checked, note)

    def survey(self, plan: StressPlan) -> list[tuple[int, int]]:
        """Return the switch points, as (operation, step), that the plan passes when it runs without switches."""
        points: list[tuple[int, int]] = []
        self.run(plan.operations, lambda operation, step, _threads: points.append((operation, step)))
        return points

    def is_possible_with_gil(self, checked: CheckedRun) -> bool:
        """Return whether this interpreter can make all of the run's switches by itself."""
        return all(place is None or self.points.at(place).is_possible_with_gil for place in checked.execution.places)

    def explain(self, checked: CheckedRun) -> CheckedRun:
        """Append the thread schedule to the explanation of a failure."""
        if not isinstance(checked.verdict, Refuted):
            return checked
        stops = zip(checked.plan.switches, checked.execution.places, strict=True)
        switches = tuple(
            replace(switch, before=self.points.describe(place) if place else "") for switch, place in stops
        )
        anomaly = checked.verdict.anomaly
        anomaly = dataclasses.replace(
            anomaly, explanation=(*anomaly.explanation, *_format_schedule(checked.plan.operations, switches))
        )
        verdict = dataclasses.replace(checked.verdict, anomaly=anomaly)
        return checked._replace(plan=replace(checked.plan, switches=switches, anomaly=anomaly.kind), verdict=verdict)


def _to_operation(event: Event, *, thread: int, last: bool = False) -> ThreadOperation:
    """Convert an invocation back to a planned operation."""
    return ThreadOperation(
        thread, event.action, event.key, None if isinstance(event.value, Missing) else event.value, last
    )


def with_note(checked: CheckedRun, note: str) -> CheckedRun:
    """Return the failure with a note added."""
    assert isinstance(checked.verdict, Refuted), "only a failure can have a note"
    return checked._replace(verdict=dataclasses.replace(checked.verdict, notes=(*checked.verdict.notes, note)))


def _format_schedule(operations: Sequence[ThreadOperation], switches: Sequence[Switch]) -> list[str]:
    """Return the lines that describe the thread switches, in order."""
    if len({planned.thread for planned in operations}) == 1:
        return []
    if not switches:
        return ["One thread runs at a time, thread 0 first, each until it has to wait or is done."]
    lines = ["One thread runs at a time, thread 0 first, each until it has to wait or is done, except here:"]
    for switch in switches:
        planned = operations[switch.operation] if switch.operation >= 0 else None
        thread = thread_name(switch.operation if planned is None else planned.thread)
        in_action = f"in {planned.action} " if planned else ""
        where = (
            f"{in_action}at {switch.before}"
            if switch.before or planned is None
            else f"before it begins {planned.action}"
        )
        lines.append(f"  {thread} stops {where}; {thread_name(switch.to)} runs")
    return lines
