"""The debugger of `upheld replay`: chooses where a replay of simulated nodes or of a service stops."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any, Final

from ..checkers.verdict import Refuted
from ..claims.replay import ReplayResult
from ..harness.commands.node_names import resolve_alias
from ..harness.exhaustive.recording import record_schedule, run_schedule_to_step
from ..harness.exhaustive.schedule import ScheduledPlan
from ..harness.plan import Plan
from ..harness.services.diagnostics import machine_of
from ..harness.services.processes.debugging import DebugSession, Stop
from ..harness.steps.recorder import Breakpoint
from ..harness.steps.simulated import record_steps, run_to_step
from ..harness.system import System
from ..histories.errors import UsageError
from ..histories.event import Kind, Operation
from ..histories.steps import Step, StepRecord, Suspect
from ..histories.text import escape
from ..reports.services.account import build_account, format_call
from ..reports.step_terms import reword_steps
from ..reports.step_text import format_step
from ..reports.suspect import format_suspect
from .options import parse_nanoseconds
from .step_debugger import StepDebugger

STEP_DIGITS_MAX: Final = 9


def debug_steps(replayed: ReplayResult, system: System, text: str | None, announce: Callable[[str], object]) -> None:
    """Run the plan of a replay once more, and stop in pdb at the step with the number `text`, or at the suspect.

    Raises:
        UsageError: There is no such handler call.
        DebuggerQuit: The user ended the run.
    """
    plan = replayed.cited_run.plan
    record_run = record_schedule if isinstance(plan, ScheduledPlan) else record_steps
    record = record_run(replayed.cited_run, system, replayed.verdicts)
    if record is None or not record.steps:
        raise UsageError(f"cannot stop in a handler: {record.limitation if record else 'the nodes are processes'}")
    reword_steps(record, replayed.cited_run.evidence.trace)
    line = None
    if text is None:
        suspect = _find_suspect(record)
        step, line = record.step(suspect.step), suspect.line
        announce(escape(format_suspect(suspect)))
    else:
        step = _parse_step(text, record)
    announce(escape(f"stopping in step {step.number}, where {format_step(record, step)}"))
    target = (record.functions[line.function], line.number) if line else None
    debugger = StepDebugger(system.variant(plan.variant, plan.mutants), target)
    stop, tracer = Breakpoint.at(record, step, debugger.enter), sys.gettrace()
    try:
        if isinstance(plan, ScheduledPlan):
            run_schedule_to_step(plan, system, stop)
        else:
            run_to_step(plan, system, stop)
    finally:
        sys.settrace(tracer)
    if not debugger.has_stopped:
        raise UsageError(
            f"the run did not reach step {step.number} again; does a node keep state in a module or class?"
        )


def _find_suspect(record: StepRecord) -> Suspect:
    for selection in filter(None, (*record.selections.values(), record.select_exception())):
        if selection.suspect and (selection.suspect.line or record.step(selection.suspect.step).handler):
            return selection.suspect
    problem = (
        "this run is too long to select a step"
        if record.is_cut
        else "no handler call of this replay leads to a violation"
    )
    raise UsageError(f"--debug: {problem}; use --debug-at STEP")


def _parse_step(text: str, record: StepRecord) -> Step:
    if not (text.isdecimal() and len(text) <= STEP_DIGITS_MAX and 1 <= int(text) <= len(record.steps)):
        raise UsageError(f"--debug-at: the run has no step {text!r}; use a number from 1 to {len(record.steps)}")
    step = record.step(int(text))
    if step.handler is None:
        raise UsageError(
            f"--debug-at: none of your handlers runs in step {step.number} ({escape(format_step(record, step))}); "
            "use one that has a source line in `upheld show --all`"
        )
    return step


def parse_stop(text: str, plan: Plan) -> Stop:
    """Parse the value of `--debug-at`, or raise `UsageError`."""
    machine, _, time = text.partition("@")
    machine = resolve_alias(machine, plan.names)
    machines = [*plan.node_ids, *(f"c{number}" for number in sorted({each.client for each in plan.operations}))]
    if not time:
        raise UsageError(f"--debug-at: {text!r} is not MACHINE@TIME; use a value such as n1@1.25s")
    if machine not in machines:
        raise UsageError(f"--debug-at: the run has no machine {machine!r}; use one of {', '.join(machines)}")
    time_ns = parse_nanoseconds(time, "--debug-at") or 0
    return Stop(machine, time_ns, time_ns)


def locate_failure(replay: Callable[[], Any], announce: Callable[[str], object]) -> DebugSession:
    """Replay without the debugger, and return a session that stops at the failure.

    Raises:
        UsageError: The run has no wrong operation and no exception.
    """
    try:
        result: ReplayResult = replay()
    except UsageError:  # a programming error in the service; any other error recurs in the next replay
        return DebugSession(is_post_mortem=True)
    anomalies = [each.anomaly for each in result.verdicts.values() if isinstance(each, Refuted)]
    cited = next(({each.invocation for each in anomaly.operations} for anomaly in anomalies if anomaly.operations), ())
    if operations := [each for each in result.cited_run.evidence.history.operations if each.invocation in cited]:
        last = max(operations, key=lambda each: (each.outcome is Kind.OK, each.completion or 0))
        stop = _find_request(result, last)
        announce(escape(f"stopping where {stop.machine} handles {format_call(last)} of {machine_of(last)}"))
        return DebugSession(stop=stop)
    if result.cited_run.errors:
        return DebugSession(is_post_mortem=True)
    raise UsageError("--debug: this replay has no wrong operation and no exception; use --debug-at MACHINE@TIME")


def _find_request(result: ReplayResult, operation: Operation) -> Stop:
    """Return the arrival of the request at the node that answered last, or the invocation if no node answered."""
    run, client = result.cited_run, machine_of(operation)
    begin_ns, end_ns = operation.invoked_ns or 0, operation.completed_ns or run.ended_ns
    arrivals = [
        (each.arrived_ns, each)
        for each in build_account(run.plan, run.evidence.history, run.evidence.trace, ())
        if each.kind == "data" and each.arrived_ns is not None and begin_ns <= each.arrived_ns <= end_ns
    ]
    answer = next((each for _, each in reversed(arrivals) if each.to == client), None)
    if answer is None:
        return Stop(client, begin_ns, begin_ns)
    route = client, answer.machine, answer.connection
    requests = [
        at for at, each in arrivals if (each.machine, each.to, each.connection) == route and at <= answer.time_ns
    ]
    return Stop(answer.machine, max(requests, default=answer.time_ns), answer.time_ns)
