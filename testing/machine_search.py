"""The search in which Hypothesis draws and shrinks programs and their schedules.

An example is a program, a seed for the scheduling strategies, and a limit on the number of switches. It is run under
several schedules, each from one of the strategies that `stress` uses. What Hypothesis cannot remove from a
failure is then removed switch by switch (`search.shrink`).
"""

from __future__ import annotations

from collections.abc import Hashable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final

import hypothesis
from hypothesis import strategies as st
from hypothesis.errors import Flaky, Unsatisfiable

from ..checkers.verdict import Refuted, Undecided
from ..harness.randomness import SeededRng, stream
from ..harness.threads.caller import Program
from ..harness.threads.campaign import UNDECIDED_MAX, report_unresolved
from ..harness.threads.clock_starts import repeat_at_real_time
from ..harness.threads.control.choices import Choice, Move, Script
from ..harness.threads.coverage import Coverage
from ..harness.threads.failures import confirm, minimize
from ..harness.threads.hypothesis_api import identify_test
from ..harness.threads.machines.programs import MachinePrograms
from ..harness.threads.machines.testbed import MachineTestbed
from ..harness.threads.search.sampling import Sampler
from ..harness.threads.search.strategies import Profile, draw_script
from ..harness.threads.testbed import CheckedRun
from ..harness.threads.world import StressResult, report_failure
from ..histories.errors import UpheldError
from ..usercode.stopping import RunControl

__all__: list[str] = []

SCHEDULES_PER_EXAMPLE: Final = 8
SWITCHES_MAX: Final = 100
SHRINK_EXAMPLES_MAX: Final = 300
"""The number of examples that are run after the first failure. Hypothesis is told that further ones pass."""


class _Failed(Exception):
    """Tells Hypothesis that an example fails."""


@dataclass
class Search:
    """One test of a machine."""

    testbed: MachineTestbed
    programs: MachinePrograms
    coverage: Coverage
    threads: int
    operations: int
    _failure: CheckedRun | None = None
    _failing_schedule: int = 0
    _shrink_results: dict[Hashable, CheckedRun | None] = field(default_factory=dict)

    def run(self, settings: hypothesis.settings, owner: type, store: Path | None) -> StressResult:
        """Run the examples, and report the smallest failure. `owner` is the test case, which may have a `@seed`."""
        coverage, machine = self.coverage, self.testbed.caller.machine
        errors: list[UpheldError] = []

        @hypothesis.settings(
            settings,
            deadline=None,
            suppress_health_check=list(hypothesis.HealthCheck),
            phases=[phase for phase in settings.phases if phase is not hypothesis.Phase.explain],
        )
        @hypothesis.given(st.data())
        def test(data: st.DataObject) -> None:
            try:
                self._try_example(data)
            except UpheldError as error:
                errors.append(error)
                raise _Aborted from None

        key = (machine.__module__, machine.__qualname__, self.threads, self.operations, self.programs.entries)
        identify_test(test, repr(key), owner, machine)
        try:
            with suppress(_Failed, _Aborted, Unsatisfiable):
                test()
        except Flaky:
            if self._failure is None:  # otherwise its plan reproduces it without Hypothesis
                raise
        if errors:
            raise errors[0]
        if self._failure is not None:
            return self._report(self._failure, store)
        if not coverage.runs:
            reason = "nothing was proven: no example was run to its end; check each assume and filter, and the phases"
            return StressResult(verdict=Undecided(reason, is_vacuous=True, checker="stress"), runs=0)
        if coverage.calls_clock and not coverage.undecided and (repeated := self._repeat_at_real_time()):
            if isinstance(repeated.verdict, Refuted):
                return self._report(repeated, store)
            coverage.add_verdict(repeated)
        verdict = coverage.verdict(more="Increase max_examples")
        if coverage.unresolved:
            return report_unresolved(coverage.unresolved, verdict, coverage, store, RunControl())
        return StressResult(verdict=verdict, runs=coverage.runs)

    def _repeat_at_real_time(self) -> CheckedRun | None:
        sampler = Sampler(
            draw=lambda rng, threads, operations: self.programs.draw(rng, threads=threads, operations=operations),
            threads=self.threads,
            operations=self.operations,
            runs=self.coverage.runs,
            seed=0,
            cancel=False,
            preemptions=None,
        )
        return repeat_at_real_time(self.testbed, sampler, RunControl())

    def _report(self, failure: CheckedRun, store: Path | None) -> StressResult:
        testbed, coverage, program = self.testbed, self.coverage, failure.plan.operations
        sampler = Sampler(
            draw=lambda *_: program, threads=0, operations=0, runs=0, seed=0, cancel=False, preemptions=None
        )
        failure, first = minimize(testbed, failure, sampler), testbed.findings.failure
        assert first is not None
        if len(first.plan.operations) < len(failure.plan.operations) or testbed.explain_own_race(failure):
            failure = minimize(testbed, first, replace(sampler, draw=lambda *_: first.plan.operations))
        failure = confirm(testbed, failure)
        result = report_failure(failure, testbed, coverage.runs, store)
        return replace(result, verdict=coverage.attach(result.verdict))

    def _try_example(self, data: st.DataObject) -> None:
        seed, limit = data.draw(st.binary(min_size=2, max_size=2)), data.draw(st.integers(0, SWITCHES_MAX))
        program = self.programs.build(
            lambda count: data.draw(st.integers(0, count - 1)),
            lambda action, strategy: self.programs.encode(action, data.draw(strategy)),
            self.threads,
            self.operations,
        )
        key, results = (repr(program), seed, limit), self._shrink_results
        if key not in results and len(results) < SHRINK_EXAMPLES_MAX:
            failure = self._run_schedules(program, int.from_bytes(seed), limit)
            if failure or self._failure:
                results[key] = failure
        if failure := results.get(key):
            self._failure = failure
            raise _Failed

    def _run_schedules(self, program: Program, seed: int, limit: int) -> CheckedRun | None:
        """Return the first failing run. Each schedule depends only on the first, so shrinking can skip the others."""
        if self.coverage.undecided - len(self.testbed.findings.own_races) >= UNDECIDED_MAX:
            return None
        plan, first, is_valid = self.testbed.plan(program), Profile(), False
        for number in sorted({0, self._failing_schedule}) if self._failure else range(SCHEDULES_PER_EXAMPLE):
            profile = replace(first, places=dict(first.places), written=set(first.written)) if number else first
            name, script = draw_script(SeededRng(stream(seed, "schedule", str(number))), profile, cancels=False)
            checked = self.testbed.run(plan, _limited(script, limit))
            is_valid |= bool(checked.run.calls)
            if self._failure is None and checked.run.calls:
                self.coverage.add(checked, name)
            if isinstance(checked.verdict, Refuted):
                self._failing_schedule = number
                return checked
            hypothesis.assume(is_valid)
        return None


class _Aborted(BaseException):
    """Ends the search without shrinking."""


def _limited(script: Script, limit: int) -> Script:
    """Return a script that makes only the first `limit` moves of another."""

    def limited(choice: Choice) -> Move | None:
        nonlocal limit
        move = script(choice)
        limit -= move is not None
        return move if limit >= 0 else None

    return limited
