"""Tests races on a full object, such as those in the eviction of a cache.

Each method is called in a long sequence, with a new key every time. A *threshold* is a number of calls after which the
next one does something new: it reaches other code, raises, blocks or returns False. So no capacity has to be declared
or guessed, and an object without one costs only the sequences.

At each threshold, the call that crosses it races with one other call, which adds an entry too or uses the oldest key.
Every run has to fill a new object, so the few schedules with one preemption are enumerated, without stalls.
Random schedules would need many more runs.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from ...checkers.verdict import Refuted
from ...histories.coverage import CoverageEntry
from ...histories.text import counted
from ...usercode.stopping import RunControl
from ..randomness import SeededRng, stream
from .caller import NumberedCall, Program
from .control.choices import Script
from .control.points import format_place
from .control.progress import STEPS_MAX
from .coverage import Coverage
from .long_sequences import GrowthLimit, confirm_sequence, describe_hang, run_sequence
from .methods.programs import MethodPrograms
from .modeled.model_check import FULL_NOTE, ModelCheck
from .modeled.programs import ModelPrograms
from .properties import ASSERTION, UNFINISHED, find_assertions
from .recording import StressRun
from .search.exhaustive import Exploration, explore_places
from .search.sampling import Sampler
from .testbed import CheckedRun

LENGTH: Final = 300
LENGTH_MAX: Final = 1_100
"""The usual number of calls in a sequence, and the most in a test with many runs."""

CALL_MAX_S: Final = 1.0
"""The CPU time of a call at which a sequence ends. Work in C takes no steps, but may grow like `2**key`."""

REFUSAL: Final = "full-object"
"""The name under which the user accepts an assertion or a wait that only filling causes."""

THRESHOLD_MIN: Final = 2
"""Lower thresholds are crossed by most of the ordinary programs."""


class Threshold(NamedTuple):
    """The number of calls of an action after which the next one does something new."""

    action: str
    calls: int


def find_failure_when_full(coverage: Coverage, sampler: Sampler, control: RunControl) -> CheckedRun | None:
    """Return the first sequence or race that is refuted or undecided. Otherwise, add the races to the coverage."""
    testbed = coverage.testbed
    source = coverage.programs
    if not isinstance(source, MethodPrograms | ModelPrograms) or sampler.threads == 1 or sampler.preemptions == 0:
        return None
    length = max(min(sampler.runs, LENGTH), min(sampler.runs // 4, LENGTH_MAX))
    thresholds: list[Threshold] = []
    for action in source.fillers:
        if control.should_stop():
            return None
        program = source.build(_fill(action, length), (), ())
        # A call may get slower with each key. It must not get so slow that it counts as a hang.
        limit = GrowthLimit(STEPS_MAX // 2, CALL_MAX_S)
        checked = run_sequence(testbed, program, limit, traces=True)
        if _is_refusal(checked):
            _add_refusal(checked, coverage)
        elif checked.verdict is not None:
            return confirm_sequence(testbed, checked)
        if limit.is_reached:
            text = f"filling ended after {counted(len(checked.run.calls), 'call')} of {action}: too slow or too large"
            text += "; to test a larger capacity, pass a factory for a small or full object"
            coverage.sequence_entries.append(
                CoverageEntry(kind="run", name=f"filling {action}", treatment="checked", reason=text)
            )
        is_deadlock = any(each.is_locked_out for each in checked.run.stuck)
        if is_deadlock and (entry := describe_hang(checked.run, coverage)):
            coverage.sequence_entries.append(entry)
        elif not checked.run.is_computing:
            thresholds += [Threshold(action, calls) for calls in _find_thresholds(checked.run)]
    if not thresholds:
        return None
    thresholds.sort(key=lambda each: each.calls, reverse=True)
    return _run_races(coverage, source, thresholds, sampler, control)


def _fill(action: str, length: int) -> list[NumberedCall]:
    return [(action, number) for number in range(1, length + 1)]


def _find_thresholds(run: StressRun) -> list[int]:
    """Return the positions of the calls in a sequence that reach a switch point, or end in a way, for the first time."""
    first_seen: dict[object, int] = {}
    position = -1
    for step in run.log.steps or ():
        if step.kind == "invokes":
            position += 1
        elif step.place is not None:
            code, offset = step.place
            first_seen.setdefault((id(code), offset), position)
    for position, call in enumerate(run.calls):
        is_refused = call.result is False
        first_seen.setdefault((type(call.error), call.is_blocked, is_refused), position)
    return sorted({each for each in first_seen.values() if each >= THRESHOLD_MIN})


def _build_races(source: MethodPrograms | ModelPrograms, threshold: Threshold, seed: int) -> Iterator[Program]:
    """Yield programs with two concurrent calls at a threshold, starting with those that fail most often."""
    action, full = threshold

    def race(filled: int, rival: NumberedCall) -> Program:
        observed = sorted({1, 2, filled + 1, rival[1]})
        return source.build(_fill(action, filled), [(action, filled + 1), rival], observed)

    yield race(full, (action, full + 2))  # both calls evict
    yield race(full - 1, (action, full + 1))  # both take the last free place
    for other in SeededRng(stream(seed, "rivals")).shuffled(source.actions):
        yield race(full, (other, 1))  # one uses the oldest entry, which the other evicts
    yield race(full, (action, full + 1))  # both add the same key


def _run_races(
    coverage: Coverage,
    source: MethodPrograms | ModelPrograms,
    thresholds: list[Threshold],
    sampler: Sampler,
    control: RunControl,
) -> CheckedRun | None:
    """Return the first race that is refuted or undecided. The thresholds take turns, because the runs are limited."""
    testbed = coverage.testbed
    turns = zip(*(_build_races(source, each, sampler.seed) for each in thresholds), strict=True)
    programs = dict.fromkeys(program for turn in turns for program in turn)
    trials = ((program, script) for program in programs for script in _explore(sampler))
    refused: set[Program] = set()
    runs = 0
    remarks = []
    for program, script in trials:
        if runs == sampler.extra_runs or control.should_stop():
            remarks.append("raise --runs to try the remaining ones")
            break
        runs += 1
        checked = testbed.run(testbed.plan(program), script)
        if _is_refusal(checked) and (program in refused or not checked.preemptions):
            refused.add(program)  # the oracle has found no difference from a sequential order
            _add_refusal(checked, coverage)
        elif checked.verdict is not None:
            return checked
    if isinstance(testbed.oracle, ModelCheck) and testbed.oracle.has_exceeded_model:
        remarks.append(FULL_NOTE)
    fills = ", ".join(f"{each.calls} calls of {each.action}" for each in thresholds)
    text = "; ".join([f"full object: {counted(runs, 'more schedule')} of two calls, after {fills}", *remarks])
    coverage.sequence_entries.append(CoverageEntry(kind="run", name="full", treatment="checked", reason=text))
    return None


def _explore(sampler: Sampler) -> Iterable[Script]:
    if sampler.has_tasks:
        return Exploration(1, lambda _, move: sampler.cancel or move.event != "cancel", STEPS_MAX)
    return explore_places(STEPS_MAX, application_only=False).without_locked_out()


def _add_refusal(checked: CheckedRun, coverage: Coverage) -> None:
    """Prevent a pass until the user says that the refusal is intended."""
    assert isinstance(checked.verdict, Refuted)
    if any(entry.name == REFUSAL for entry in coverage.sequence_entries):
        return
    headline = checked.verdict.anomaly.explanation[0].rstrip(".:")
    assertion = next(find_assertions(checked.run), None)
    if assertion and (place := coverage.testbed.runner.points.raised(assertion.error)):
        headline += f" {format_place(place)}"
    reason = f"a call failed without a race while the object was filled, which may be an intended limit: {headline}"
    coverage.sequence_entries.append(CoverageEntry(kind="run", name=REFUSAL, treatment="unchecked", reason=reason))


def _is_refusal(checked: CheckedRun) -> bool:
    """Return whether a run fails only as a correct object may refuse a call, with an assertion or by waiting.

    The user did not ask for so many keys or calls, so without a race this may only show a limit of the object.
    """
    if not isinstance(checked.verdict, Refuted):
        return False
    kind = checked.verdict.anomaly.kind
    if kind == ASSERTION:
        return all(each.action for each in find_assertions(checked.run))
    return kind == UNFINISHED and not any(each.is_locked_out or each.verb == "loops" for each in checked.run.stuck)
