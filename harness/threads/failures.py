"""Turns the first failing run into the one that is reported: small, reproducible, and caused by concurrency."""

from __future__ import annotations

from itertools import chain, islice, pairwise
from typing import Final

from ...checkers.verdict import Refuted, Undecided
from .control.choices import script_of
from .reporting.interleaving import with_interleaving
from .search.exhaustive import Exploration
from .search.sampling import Sampler
from .search.shrink import shrink
from .self_check import SelfCheck
from .testbed import CheckedRun, Testbed

GIL_RUNS_MAX: Final = 100
"""The number of extra runs that look for a failure possible under the GIL, after finding one that is not."""

REPLAYS: Final = 3
"""The number of attempts to reproduce a shrunk failure."""

DETERMINISM_REPETITIONS: Final = 20
"""The number of times that the calls of a failure must give the same results when run alone."""

FREE_THREADED_NOTE: Final = "CPython does not switch threads there while it has the GIL; free-threaded builds do, and the language guarantees neither"
LONGER_SCHEDULE_NOTE: Final = (
    "CPython does not switch threads there while it has the GIL, but a longer schedule also fails under the GIL"
)
"""Notes for a schedule that cannot occur under the GIL."""

CANCELLATION_NOTE: Final = (
    "a cancelled call must take full effect or none; if callers never cancel or time out, pass --no-cancel"
)
NOT_REPRODUCED_NOTE: Final = (
    "its schedule does not reproduce it: the object's behavior depends on more than the thread schedule"
)


def minimize(testbed: Testbed, failure: CheckedRun, sampler: Sampler) -> CheckedRun:
    """Shrink the failure. Prefer one that can occur under the GIL, unless it is clearly longer."""
    shrunk = shrink(testbed, failure)
    if shrunk.is_possible_with_gil:
        return shrunk
    exploration = Exploration(shrunk.preemptions, lambda _, move: move.event != "cancel", GIL_RUNS_MAX)
    trials = chain(
        ((shrunk.plan, script) for script in islice(exploration, GIL_RUNS_MAX)),
        ((testbed.plan(each.program), each.script) for each in islice(sampler.random("gil"), GIL_RUNS_MAX)),
    )
    others = (testbed.run(plan, script, gil_points_only=True) for plan, script in trials)
    under_gil = next((shrink(testbed, other) for other in others if isinstance(other.verdict, Refuted)), None)
    if under_gil is None:
        return shrunk.with_note(FREE_THREADED_NOTE)
    size, under_gil_size = (len(each.plan.operations) + each.preemptions for each in (shrunk, under_gil))
    return under_gil if under_gil_size <= size + 1 else shrunk.with_note(LONGER_SCHEDULE_NOTE)


def confirm(testbed: Testbed, failure: CheckedRun) -> CheckedRun:
    """Return the failure with its interleaving, or with an undecided verdict if it does not need concurrency."""
    assert isinstance(failure.verdict, Refuted)
    kind = failure.verdict.anomaly.kind
    if reason := _why_not_a_race(testbed, failure, failure.verdict):
        return failure._replace(verdict=Undecided(reason, checker="stress"))
    replays = (testbed.run(failure.plan, script_of(failure.plan.switches), traces=True) for _ in range(REPLAYS))
    again = next(
        (each for each in replays if isinstance(each.verdict, Refuted) and each.verdict.anomaly.kind == kind), None
    )
    failure = failure.with_note(NOT_REPRODUCED_NOTE) if again is None else again._replace(verdict=failure.verdict)
    return with_interleaving(failure.with_note(CANCELLATION_NOTE) if failure.has_cancellation else failure, testbed)


def _why_not_a_race(testbed: Testbed, failure: CheckedRun, verdict: Refuted) -> str:
    """Explain why a difference from the sequential runs also occurs with one caller, or return ""."""
    kind, calls = verdict.anomaly.kind, failure.run.calls
    if not isinstance(testbed.oracle, SelfCheck) or kind in {"assertion", "background-exception"}:
        return ""
    if reason := testbed.oracle.why_nondeterministic(failure.plan, DETERMINISM_REPETITIONS):
        return reason
    if (
        kind != "not-linearizable"
        or failure.has_cancellation
        or any(b.invoked < a.completed for a, b in pairwise(calls))
    ):
        return ""
    opening = "the object is not deterministic when run alone: its results depend on when its own threads or tasks run."
    return "\n".join(
        (opening, *verdict.anomaly.explanation[1:], "Pass --ignore-result METHOD, or check against a --model")
    )
