"""Lets worker processes make the runs of random programs, without changing the result of a test.

A test learns from its runs: whether the object reads the clock, how long its calls take, which exceptions it raises.
So a worker's runs count only if they were made with the test's current assumptions and showed nothing new. Then only
their statistics matter. The test repeats all other runs itself, such as its first failure, and makes the exhaustive ones.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, Final, NamedTuple

from ...checkers.verdict import Refuted
from ..campaigns.lookahead import Lookahead
from ..clients.evidence import ClientEvidence
from .caller import ProgramSource
from .control.points import format_place
from .control.progress import SPIN_FACTOR
from .control.side_effects import has_changed_files
from .coverage import Coverage
from .modeled.model_check import ModelCheck
from .modeled.subject import Subject
from .preparation import Prepared
from .search.sampling import SCHEDULES_PER_PROGRAM, Sampler
from .self_check import SelfCheck
from .testbed import Testbed

SEQUENTIAL_RUNS: Final = 100
"""The number of first runs that are never delegated."""

COUNTS: Final = (
    "runs",
    "finished",
    "failed",
    "strategies",
    "switches",
    "overlaps",
    "cancellations",
    "timed_out",
    "blocked",
    "computing",
)
"""The attributes of `Coverage` that add up over runs, besides `outcomes`."""

_UNTIL_EXIT: Final = ExitStack()


class ProgramResult(NamedTuple):
    """The statistics of the runs of one program, and what their process has observed.

    Attributes:
        failure: The explanation of the first failure, or else the reason for the first undecided run, or "".
        is_complete: False if a run was undecided or changed how runs are made.
        lines: The lines that the process has executed.
    """

    counts: dict[str, Any]
    outcomes: dict[str, Any]
    observations: set[object]
    failure: str
    is_complete: bool
    lines: set[tuple[str, int]]
    evidence: ClientEvidence


@dataclass
class Delegation:
    """Implements `Sampler.delegate` for a test of `runs` runs. Workers call `prepare` and `new_sampler`."""

    lookahead: Lookahead
    coverage: Coverage
    runs: int
    prepare: Callable[[], AbstractContextManager[Prepared]]
    new_sampler: Callable[[Coverage], Sampler]
    _pickled: bytes = b""

    def __call__(self, number: int) -> bool:
        coverage = self.coverage
        if not (SEQUENTIAL_RUNS <= coverage.runs < self.runs - SCHEDULES_PER_PROGRAM):
            return False
        if not self.lookahead.is_worthwhile(number) or (coverage.unused and not coverage.unused.has_evidence):
            return False
        if obstacle := self._find_obstacle():
            self.lookahead.disable(obstacle)
            return False
        work = _Work(self._pickled, coverage.testbed.runner.baseline.spin_steps, coverage.uses_clock)
        result = self.lookahead.result(work, number)
        if result is None or coverage.runs + result.counts["runs"] >= self.runs:
            return False
        coverage.worker_failure = coverage.worker_failure or result.failure
        if not result.is_complete or (result.failure and not coverage.failed):
            return False
        has_news = bool(result.observations - _observations(coverage))  # a worker that has failed may always have some
        if not coverage.trusts_workers and (coverage.worker_failure or not has_news):
            self._compare(work, number, result)
        if has_news or not coverage.trusts_workers:
            return False
        if result.lines - coverage.testbed.runner.points.executed_lines():
            return False
        for name, count in result.counts.items():
            setattr(coverage, name, getattr(coverage, name) + count)
        for action, counts in result.outcomes.items():
            coverage.outcomes[action] += counts
        coverage.testbed.evidence.add(result.evidence)
        return True

    def _compare(self, work: _Work, number: int, result: ProgramResult) -> None:
        """Repeat a worker's runs, because the code in this process may have been patched, or its file edited."""
        coverage = self.coverage
        own = work.run(coverage.testbed, coverage.programs, self.new_sampler, number)
        coverage.comparison_failure = own.failure
        if own.is_complete and (own.counts, own.outcomes) == (result.counts, result.outcomes):
            coverage.trusts_workers = own.counts["switches"] > 0  # without one, different code has equal counts too
        else:
            self.lookahead.disable("the object behaves differently in another process")

    def _find_obstacle(self) -> str:
        """Return why workers cannot be used, or ""."""
        if self.coverage.testbed.is_state_machine:
            return "the runs of a state machine depend on each other"
        if has_changed_files() or self.coverage.external_block:
            return "the object changes files or waits in real time"
        try:
            self._pickled = self._pickled or pickle.dumps((self.prepare, self.new_sampler))
        except Exception:  # noqa: BLE001  # `__reduce__` may raise anything
            return "another process cannot load the factory, the model or the arguments"
        return ""


@dataclass(frozen=True)
class _Work:
    """Makes the runs of one program in a worker, with the test's assumptions."""

    pickled: bytes
    spin_steps: int
    uses_clock: bool

    def __call__(self, number: int) -> ProgramResult:
        prepared, new_sampler = _prepare_worker(self.pickled)
        return self.run(prepared.testbed, prepared.programs, new_sampler, number)

    def run(
        self, testbed: Testbed, programs: ProgramSource | None, new_sampler: Callable[[Coverage], Sampler], number: int
    ) -> ProgramResult:
        """Make the runs of the program with this number."""
        testbed = replace(testbed, evidence=ClientEvidence())
        coverage, baseline = Coverage(testbed, programs, uses_clock=self.uses_clock), testbed.runner.baseline
        baseline.longest, expected = self.spin_steps // SPIN_FACTOR, _expected_errors(testbed)
        failure, known_suspects = "", len(testbed.runner.suspects.found)
        for trial in new_sampler(coverage).random_program(number):
            checked = testbed.run(testbed.plan(trial.program, trial.loop_phase), trial.script)
            coverage.add(checked, trial.strategy)
            if isinstance(checked.verdict, Refuted):
                failure = failure or "\n".join(checked.verdict.anomaly.explanation)
        for suspect in [*testbed.runner.suspects.found.values()][known_suspects:]:
            violation = testbed.find_violation(suspect.run) if suspect.is_possible and not suspect.is_trial else None
            if violation is not None:
                failure = failure or "\n".join(violation.anomaly.explanation)
        is_unchanged = baseline.spin_steps == self.spin_steps and _expected_errors(testbed) == expected
        return ProgramResult(
            {name: getattr(coverage, name) for name in COUNTS},
            {**coverage.outcomes},
            _observations(coverage),
            failure or coverage.undecided_reason,
            is_complete=is_unchanged and not coverage.undecided,
            lines=testbed.runner.points.executed_lines(),
            evidence=testbed.evidence,
        )


@cache
def _prepare_worker(pickled: bytes) -> tuple[Prepared, Callable[[Coverage], Sampler]]:
    prepare, new_sampler = pickle.loads(pickled)  # noqa: S301  # from our own parent
    return _UNTIL_EXIT.enter_context(prepare()), new_sampler


def _expected_errors(testbed: Testbed) -> set[str]:
    return set(map(repr, testbed.oracle.expected_errors)) if isinstance(testbed.oracle, ModelCheck) else set()


def _observations(coverage: Coverage) -> set[object]:
    """Return what the runs have shown apart from statistics, in a form that can be compared between processes."""
    testbed, oracle = coverage.testbed, coverage.testbed.oracle
    flags = ("has_result", "uses_clock", "calls_clock", "external_block", "is_sampled")
    groups: list[Iterable[object]] = [
        (name for name in flags if getattr(coverage, name)),
        range(coverage.threads),
        coverage.entered,
        coverage.by_identity,
        coverage.with_unchecked_result,
        coverage.errors,
        testbed.excused.reasons,
        testbed.excused.preconditions,
        oracle.sequential_runs.places,
        testbed.runner.suspects.found,
        coverage.unused.found.items() if coverage.unused else (),
        testbed.runner.classes.fallbacks.items(),
        map(format_place, testbed.runner.baseline.endless),
        testbed.caller.working if isinstance(testbed.caller, Subject) else (),
        map(repr, oracle.sequential_runs.errors),
        _expected_errors(testbed),
        oracle.unverified_errors if isinstance(oracle, ModelCheck) else (),
        oracle.effective_when_cancelled if isinstance(oracle, SelfCheck) else (),
    ]
    return {(index, fact) for index, group in enumerate(groups) for fact in group}
