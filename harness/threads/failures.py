"""Turns the first failing run into the one that is reported: small, reproducible, and caused by concurrency."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import islice, pairwise
from operator import attrgetter
from typing import Final

from ...checkers.verdict import Refuted, Undecided
from ...histories.errors import UsageError
from ...usercode.stopping import RunControl
from ...usercode.time_limits import TimeUp, time_limit
from ..stopped_runs import GRACE_S
from . import properties
from .caller import needs_loop
from .cancellation import failure_note
from .clock_starts import REAL_TIME_NOTE
from .control.choices import Choice, Move, Script, script_of
from .control.long_loops import SAMPLING_NOTE
from .methods.programs import creation
from .oracle import list_calls
from .plan import StressPlan
from .recording import StressRun
from .reporting.interleaving import with_interleaving
from .search.exhaustive import Exploration, explore_places
from .search.sampling import Sampler
from .search.shrink import RUNS_MIN, STEPS_MAX, shrink
from .search.stalls import repeat_stalls
from .self_check import SelfCheck
from .suspects import Suspect
from .testbed import CheckedRun, Testbed, with_explanation

GIL_RUNS_MAX: Final = 100
"""The number of runs in each search for a failure possible under the GIL, after finding one that is not."""

NEAR_STEPS: Final = 8
"""The distance by which the first of these searches moves a preemption."""

REPLAYS: Final = 3
"""The number of attempts to reproduce a shrunk failure."""

DETERMINISM_REPETITIONS: Final = 20
"""The number of times that the calls of a failure must give the same results when run alone."""

FREE_THREADED_NOTE: Final = "CPython does not switch threads there while it has the GIL; free-threaded builds do, and the language guarantees neither"
"""The note for a failure whose schedule cannot occur under the GIL, if no other was found."""

STALL_NOTE: Final = "{:,.10g} s pass while {}, as in a pause of its process; to rule that out, lower --max-stall"
BACKGROUND_NOTE: Final = "the calls do not overlap: they race with the object's own threads, tasks or timers"
NOT_REPRODUCED_ADVICE: Final = (
    "Common causes are real I/O and the order of a set. Remove the cause, or check against a --model"
)
NOT_REPEATED: Final = "a sequence of calls failed, but one repetition in a single thread did not confirm it."
NOT_REPEATED_ADVICE: Final = (
    "Look for a dependence on random numbers, real I/O, the calling thread or an earlier object"
)
NOT_REPRODUCED_NOTE: Final = (
    "its schedule does not reproduce it: the object's behavior depends on more than the thread schedule"
)


def minimize_and_confirm(testbed: Testbed, failure: CheckedRun, sampler: Sampler, control: RunControl) -> CheckedRun:
    """Return the failure to report. If the test is stopped, that is the smallest one so far."""
    found = [failure]
    with control.stoppable(), suppress(MemoryError):
        return confirm(testbed, minimize(testbed, failure, sampler, found.append))
    smallest = found[-1].with_note(f"shrinking stopped early: {control.reason or 'out of memory'}")
    with control.stoppable(enforces_limit=False), suppress(TimeUp, MemoryError), time_limit(GRACE_S, repeat_s=0):
        return confirm(testbed, smallest)
    return with_interleaving(smallest.with_note("the failure was not rerun to confirm it"), testbed)


def minimize(
    testbed: Testbed, failure: CheckedRun, sampler: Sampler, keep: Callable[[CheckedRun], None] = lambda _: None
) -> CheckedRun:
    """Shrink the failure. Prefer one that can occur under the GIL."""
    shrunk = _without_concurrency(testbed, shrink(testbed, failure, keep), keep)
    if shrunk.is_possible_with_gil:
        return shrunk
    others = (testbed.run(plan, script, gil_points_only=True) for plan, script in _gil_trials(testbed, shrunk, sampler))
    under_gil = next((other for other in others if isinstance(other.verdict, Refuted)), None)
    return shrunk.with_note(FREE_THREADED_NOTE) if under_gil is None else shrink(testbed, under_gil)


def _gil_trials(testbed: Testbed, failure: CheckedRun, sampler: Sampler) -> Iterator[tuple[StressPlan, Script]]:
    """Yield schedules of the same calls, first with preemptions near those of the failure, and then other programs."""

    def is_near(choice: Choice, move: Move) -> bool:
        steps = (each.step for each in failure.plan.switches if each.operation == choice.operation)
        return not choice.is_preemption(move.event) or any(abs(step - choice.step) <= NEAR_STEPS for step in steps)

    runs = min(GIL_RUNS_MAX, RUNS_MIN + STEPS_MAX // 2 // (1 + failure.run.log.points))
    explorations = (
        Exploration(
            failure.preemptions, lambda choice, move: move.event != "cancel" and is_near(choice, move), STEPS_MAX
        ),
        explore_places(STEPS_MAX, application_only=True),
        Exploration(failure.preemptions, lambda _, move: move.event != "cancel", GIL_RUNS_MAX),
    )
    for exploration in explorations:
        yield from ((failure.plan, repeat_stalls(script, failure.stalls_s)) for script in islice(exploration, runs))
    yield from ((testbed.plan(each.program), each.script) for each in islice(sampler.random("gil"), runs))


def _without_concurrency(testbed: Testbed, failure: CheckedRun, keep: Callable[[CheckedRun], None]) -> CheckedRun:
    """Return the failure as a sequence of calls in one worker, if it needs no race and occurs in that form too.

    A state machine keeps its program, because the values that a rule takes from a bundle depend on its worker.
    """
    assert isinstance(failure.verdict, Refuted)
    kind = failure.verdict.anomaly.kind
    for time in ("invoked", "completed") if kind in properties.KINDS and not testbed.is_state_machine else ():
        calls = sorted(failure.run.calls, key=attrgetter(time))
        alone = testbed.run_sequence(failure.run.argument, [call.operation for call in calls])
        if isinstance(alone.verdict, Refuted) and alone.verdict.anomaly.kind == kind:
            return shrink(testbed, alone, keep)
    return failure


def confirm(testbed: Testbed, failure: CheckedRun) -> CheckedRun:
    """Return the failure with its interleaving, or undecided if it rests on the runs of a nondeterministic object."""
    assert isinstance(failure.verdict, Refuted)
    anomaly, oracle = failure.verdict.anomaly, testbed.oracle
    replays = list(filter(None, (_reproduce(testbed, failure.plan, anomaly.kind) for _ in range(REPLAYS))))
    if isinstance(oracle, SelfCheck) and anomaly.kind not in {*properties.KINDS, "background-exception"}:
        if reason := oracle.why_nondeterministic(failure.plan, DETERMINISM_REPETITIONS):
            return _unconfirmed(
                failure, testbed, reason, "A run failed, which may have that cause:", *anomaly.explanation
            )
        if len(replays) < REPLAYS:
            first = f"a run failed, but {NOT_REPRODUCED_NOTE}."
            return _unconfirmed(failure, testbed, first, *anomaly.explanation, NOT_REPRODUCED_ADVICE)
        if not failure.has_cancellation and all(a.completed < b.invoked for a, b in pairwise(failure.run.calls)):
            failure = failure.with_note(BACKGROUND_NOTE)
    failure = replays[0]._replace(verdict=failure.verdict) if replays else failure.with_note(NOT_REPRODUCED_NOTE)
    if failure.plan.clock_start == "now":
        failure = failure.with_note(REAL_TIME_NOTE)
    if failure.run.log.is_sampled:
        failure = failure.with_note(SAMPLING_NOTE)
    if stall_s := sum(failure.stalls_s):
        during = "a task is suspended" if failure.plan.tasks else "a thread is preempted"
        failure = failure.with_note(STALL_NOTE.format(stall_s, during))
    if failure.has_cancellation:
        failure = failure.with_note(failure_note(failure.plan, failure.run))
    return with_interleaving(failure, testbed)


def repeat_suspect(testbed: Testbed, suspect: Suspect) -> CheckedRun | None:
    """Return the result of repeating a suspect's calls, or None if its failure is allowed."""
    run, runner = suspect.run, testbed.runner
    problem = testbed.find_problem(run) if suspect.is_trial else testbed.find_violation(run)
    if problem is None:
        return None
    if isinstance(problem, Refuted) and not suspect.is_trial:
        return repeat_in_sequence(testbed, run, problem if suspect.is_possible else None)
    program = (*creation(run.argument), *(call.operation for call in run.calls))
    with warnings.catch_warnings(action="ignore"):  # a probe may call a deprecated method
        attempts, again = runner.record_probe(suspect.caller, program)
    needs_loop(attempts)  # closes coroutines
    if not suspect.is_possible or {*runner.suspects.symptoms(run)} <= {*runner.suspects.symptoms(again)}:
        return None
    failure = CheckedRun(testbed.plan(program), run, problem)
    if isinstance(problem, Undecided):
        return failure
    lines = (NOT_REPEATED, *problem.anomaly.explanation, *problem.notes, NOT_REPEATED_ADVICE)
    return _unconfirmed(failure, testbed, *lines)


def repeat_in_sequence(testbed: Testbed, run: StressRun, violation: Refuted | None) -> CheckedRun:
    """Repeat the calls of an unchecked run in one worker. The result is undecided if its `violation` does not recur."""
    again = testbed.run_sequence(run.argument, [call.operation for call in run.calls])
    if violation is None or isinstance(again.verdict, Refuted):
        return again
    advice = NOT_REPEATED_ADVICE if again.verdict is None else f"In the repetition, {again.verdict.reason}"
    lines = (NOT_REPEATED, *violation.anomaly.explanation, *violation.notes, advice)
    return _unconfirmed(again._replace(run=run), testbed, *lines)


def _unconfirmed(failure: CheckedRun, testbed: Testbed, *lines: str) -> CheckedRun:
    return with_interleaving(failure._replace(verdict=Undecided("\n".join(lines), checker="stress")), testbed)


def explain_hang(testbed: Testbed, hang: CheckedRun, control: RunControl) -> CheckedRun:
    """Return an undecided hang with its interleaving, or with its calls if its schedule does not hang again.

    It is not shrunk: each attempt takes seconds, and leaves a thread that may take the replies meant for later runs.
    """
    if not control.should_stop():
        with control.stoppable(), suppress(UsageError):  # the factory may need a server that no longer answers
            again = testbed.run(hang.plan, script_of(hang.plan.switches), traces=True)
            if isinstance(again.verdict, Undecided) and again.run.stuck == hang.run.stuck:
                return with_interleaving(again, testbed).with_note("its schedule hung again when it was repeated")
            hang = hang.with_note(NOT_REPRODUCED_NOTE)
    assert hang.verdict is not None
    calls = [f"  {line}" for line in list_calls(hang.run, testbed.caller)]
    return with_interleaving(hang._replace(verdict=with_explanation(hang.verdict, calls)), testbed)


def _reproduce(testbed: Testbed, plan: StressPlan, kind: str) -> CheckedRun | None:
    """Repeat a run and its sequential runs. Return it, with every step recorded, if it fails in the same way."""
    testbed.oracle.sequential_runs.clear()
    again = testbed.run(plan, script_of(plan.switches), traces=True)
    return again if isinstance(again.verdict, Refuted) and again.verdict.anomaly.kind == kind else None
