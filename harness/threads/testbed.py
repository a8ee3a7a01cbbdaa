"""Runs plans on one kind of object, and checks each run."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import ClassVar, Final, NamedTuple

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided
from ...histories.values import Value
from ...usercode.blame import is_allocation_failure
from ..clients.evidence import ClientEvidence
from ..clients.evidence_rules import Rule
from .caller import Caller, Program
from .control.choices import Script, script_of
from .control.points import is_application_code
from .control.progress import COMPUTING_STEPS_MAX, STEPS_MAX
from .excused import Excused
from .execution import Runner
from .methods.programs import creation
from .modeled.evidence import rules_of
from .modeled.subject import Subject
from .oracle import Oracle, describe_background_errors, refutation, uncontrolled_hang
from .plan import ClockStart, StressPlan, ThreadOperation
from .properties import UNFINISHED, Properties
from .recording import StressRun
from .sequential.orders import find_mismatch
from .sequential.runs import Inconclusive

OUT_OF_MEMORY: Final = "a run ran out of memory; allow more, lower --operations, or --exclude the method that needs it"
STILL_COMPUTING: Final = f"a call has not ended after {COMPUTING_STEPS_MAX:,} steps, but it may be computing"
TIMEOUT_EXPLANATION: Final = "A stall may have caused a timeout, so the calls that it could affect count as cancelled."

CRASHES: Final = (ArithmeticError, AttributeError, LookupError, NameError, StopIteration, TypeError, ValueError)
"""The exceptions that show a mistake. With others, a call may report that its lease or deadline has expired."""


class CheckedRun(NamedTuple):
    """A run and its verdict.

    Attributes:
        plan: The plan, with all switches that were made.
        run: The recording.
        verdict: The problem with the run, or None if there is none.
    """

    plan: StressPlan
    run: StressRun
    verdict: Refuted | Undecided | None

    @property
    def is_possible_with_gil(self) -> bool:
        """Whether this interpreter can make all of the run's switches by itself."""
        return all(choice.point is None or choice.point.is_possible_with_gil for choice in self.run.log.choices)

    @property
    def preemptions(self) -> int:
        log = self.run.log
        return sum(choice.is_preemption(switch.event) for choice, switch in zip(log.choices, log.switches, strict=True))

    @property
    def library_preemptions(self) -> int:
        """The number of preemptions outside the user's own files."""
        return sum(not is_application_code(choice.place[0]) for choice in self.run.log.choices if choice.place)

    @property
    def stalls_s(self) -> list[float]:
        """The stall at each preemption inside a call, or 0, and each stall of the event loop."""
        log = self.run.log
        made = zip(log.choices, log.switches, strict=True)
        return [switch.stall_s for choice, switch in made if choice.point or switch.stall_s]

    @property
    def has_cancellation(self) -> bool:
        return any(call.is_cancelled for call in self.run.calls)

    def with_note(self, note: str) -> CheckedRun:
        assert self.verdict is not None, "only a failure can have a note"
        return self._replace(verdict=dataclasses.replace(self.verdict, notes=(*self.verdict.notes, note)))


@dataclass(frozen=True, kw_only=True)
class Testbed:
    """Everything needed to run one kind of object.

    Attributes:
        template: A plan without operations.
        name: The name of the object's type.
        model: The name of the model, or "".
        definite: The exceptions that the user declared to mean that an operation had no effect.
        excused: The exceptions and blocked calls of the runs that passed.
        evidence: With a model, what the runs that passed have tested.
    """

    runner: Runner
    caller: Caller
    oracle: Oracle
    template: StressPlan
    name: str
    model: str = ""
    definite: tuple[type[BaseException], ...] = ()
    excused: Excused = field(default_factory=Excused)
    evidence: ClientEvidence = field(default_factory=ClientEvidence)

    is_state_machine: ClassVar[bool] = False

    @property
    def method(self) -> str:
        """The `method` of verdicts."""
        return "scheduling tasks" if self.caller.is_async else "switching threads"

    @cached_property
    def evidence_rules(self) -> list[Rule]:
        """What the runs must show for a pass. There are no such rules without a model."""
        return rules_of(self.caller) if isinstance(self.caller, Subject) else []

    @property
    def can_stall(self) -> bool:
        return not self.is_state_machine  # a machine's shadow model would miss a stall

    @property
    def has_stalls(self) -> bool:
        limit_s = self.template.max_stall_s
        return self.can_stall and (not self.model if limit_s is None else limit_s > 0)

    @property
    def properties(self) -> Properties:
        matched = self.excused.preconditions
        return Properties(self.template, self.caller, self.oracle, self.runner.points, self.definite, matched)

    def plan(self, program: Program, loop_phase: int | None = 0) -> StressPlan:
        return replace(
            self.template,
            operations=program,
            spin_steps=self.runner.baseline.spin_steps,
            loop_phase=loop_phase if self.runner.baseline.has_long_calls else None,
            tasks=self.caller.is_async,
            clock_start=self.runner.clock_start,
        )

    def set_clock_start(self, start: ClockStart) -> None:
        """Start the next runs at another time, at which the known sequential results may not hold."""
        self.runner.clock_start = start
        self.oracle.sequential_runs.clear()

    def run(
        self, plan: StressPlan, script: Script | None, *, gil_points_only: bool = False, traces: bool = False
    ) -> CheckedRun:
        """Run the plan's operations under `script` instead of its switches. With `traces`, record every step."""
        while True:
            run = self.runner.execute(
                self.caller, plan, script, is_fatal=self.oracle.is_fatal, gil_points_only=gil_points_only, traces=traces
            )
            if not self.oracle.learn(run):
                verdict, baseline = self._check(plan, run), self.runner.baseline
                if not (run.is_computing and baseline.longest > STEPS_MAX and baseline.spin_steps > plan.spin_steps):
                    break
                plan = replace(plan, spin_steps=baseline.spin_steps)  # a sequential run has shown that calls are long
            script = script_of((*plan.switches, *run.log.switches))
        if verdict is None and not any(map(self.oracle.is_fatal, run.calls)):  # a state machine discards such a run
            self.excused.add(run, self.runner.points)
        return CheckedRun(replace(plan, switches=tuple(run.log.switches)), run, verdict)

    def run_sequence(self, argument: Value, operations: Sequence[ThreadOperation]) -> CheckedRun:
        """Run the operations one after another in one worker, on an object that is created with `argument`."""
        sequence = (replace(each, thread=0, first=not self.model, last=False) for each in operations)
        return self.run(self.plan((*creation(argument), *sequence)), None)

    def find_violation(self, run: StressRun) -> Refuted | None:
        """Return the refutation of the invariant or of an assertion, without a comparison with other runs."""
        if run.broken_invariant:
            return self.properties.explain_invariant(run)
        return self.properties.check_assertions(run)

    def find_problem(self, run: StressRun) -> Refuted | Undecided | None:
        """Return a failed invariant or assertion, a hang in real time, or a hang of a call that must finish."""
        if (violation := self.find_violation(run)) is not None:
            return violation
        if (hang := uncontrolled_hang(run)) is not None:
            return hang
        return self.properties.check_termination(run)

    def _compare(self, plan: StressPlan, run: StressRun) -> Refuted | Undecided | None:
        """Return the oracle's verdict, corrected for the calls that read the clock both before and after a stall.

        A sequential run may repeat those readings. That must not explain a crash, as in `if key in cache: cache[key]`.
        A call that waits until a deadline gives up as in no sequential run, so there the run must also fail if such
        calls do not see the stall. It does when a lease expires, because another call sees the later time.
        """
        if run.may_have_timed_out:
            return self._compare_after_timeout(run)
        verdict = self.oracle.check(run)
        stalled = [call for call in run.calls if any(map(call.has_measured, run.log.stalls))]
        if verdict is None and (crashed := [call for call in stalled if isinstance(call.error, CRASHES)]):
            calls = [dataclasses.replace(call, readings=[]) if call in crashed else call for call in run.calls]
            strict = self.oracle.check(dataclasses.replace(run, calls=calls))
            return strict if isinstance(strict, Refuted) and strict.anomaly.kind == "exception" else None
        if verdict is not None and stalled:
            script, is_fatal = script_of(run.log.switches), self.oracle.is_fatal
            other = self.runner.execute(self.caller, plan, script, is_fatal=is_fatal, hides_stalls=True, traces=True)
            if other.log.has_wait_or_loop() and self.oracle.check(other) is None:
                return None
        return verdict

    def _compare_after_timeout(self, run: StressRun) -> Refuted | Undecided | None:
        """Return the oracle's verdict on a run of tasks in which a stall may have caused a timeout.

        A timeout may be caught, or passed on to other callers. So the stalled calls and the later ones that raise count
        as cancelled, unless they crash. The object may also remember it, as a circuit breaker does and no sequential
        run shows. So only a model can reject a return value.
        """
        stalls = run.log.stalls
        failed = [call for call in run.calls if call.is_blocked or isinstance(call.error, CRASHES)]
        if not (failed or self.model):
            return None
        calls = []
        for call in run.calls:
            raises_later = call.error is not None and call.completed > stalls[0].at
            if call not in failed and (raises_later or any(map(call.overlaps, stalls))):
                calls.append(dataclasses.replace(call, outcome=None, error=None, is_cancelled=True))
            else:
                calls.append(call)
        verdict = self.oracle.check(dataclasses.replace(run, calls=calls))
        if not isinstance(verdict, Refuted):
            return verdict
        if verdict.anomaly.kind == "not-linearizable" and not self.model:
            return None
        return with_explanation(verdict, [TIMEOUT_EXPLANATION])

    def _check(self, plan: StressPlan, run: StressRun) -> Refuted | Undecided | None:
        properties = self.properties
        verdict = properties.explain_invariant(run) if run.broken_invariant else self._compare(plan, run)
        sequential_runs = self.oracle.sequential_runs
        if verdict is None and any(type(error) not in sequential_runs.errors for _, error in run.log.errors):
            with suppress(Inconclusive):
                find_mismatch(run, sequential_runs)  # shows which of them sequential runs raise too
        allowed = sequential_runs.errors
        if run.log.has_timeout_after_stall:
            allowed = allowed | {TimeoutError}
        errors = [*dict.fromkeys(describe_background_errors(run, self.runner.points, allowed))]
        if errors and verdict is None:
            first = "an exception is raised where no caller can catch it:"
            verdict = refutation("background-exception", first, errors, self.oracle.history(run))
        elif errors and isinstance(verdict, Refuted):
            verdict = with_explanation(verdict, errors)
        for check in (properties.check_assertions, properties.check_termination):
            if not isinstance(verdict, Refuted) and (violation := check(run)) is not None:
                verdict = violation
        if isinstance(verdict, Refuted) and _may_still_end(run, verdict.anomaly.kind):
            where = "; ".join(each.description for each in run.stuck)
            verdict = Undecided(f"{STILL_COMPUTING}: {where}", checker="stress")
        raised = [*(call.error for call in run.calls), *(error for _, error in run.log.errors)]
        if isinstance(verdict, Refuted) and (
            sequential_runs.ran_out_of_memory or any(map(is_allocation_failure, raised))
        ):
            verdict = Undecided(OUT_OF_MEMORY, checker="stress")
        if verdict is not None and verdict.checker == "stress":
            return dataclasses.replace(verdict, model=self.model, method=self.method)
        return verdict


def _may_still_end(run: StressRun, kind: str) -> bool:
    """Return whether a hang rests only on the step limit, and not on a comparison with calls that run alone."""
    return run.is_computing and (
        kind == UNFINISHED or (kind == "hang" and not run.has_overlap and not run.log.switches)
    )


def with_explanation(verdict: Refuted | Undecided, lines: list[str]) -> Refuted | Undecided:
    """Return the verdict with more lines at the end of its explanation or reason."""
    if isinstance(verdict, Undecided):
        return dataclasses.replace(verdict, reason="\n".join((verdict.reason, *lines)))
    anomaly = dataclasses.replace(verdict.anomaly, explanation=(*verdict.anomaly.explanation, *lines))
    return dataclasses.replace(verdict, anomaly=anomaly)
