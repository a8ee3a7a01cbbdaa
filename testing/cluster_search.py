"""One search of Hypothesis with a `ClusterMachine`: what its examples have shown, and when it must stop.

Hypothesis tries hundreds of rejected examples before it gives up, and limits shrinking only by wall time. The search
therefore stops it with an exception that it does not catch. The smallest failure so far is then reproduced, so that
Hypothesis still prints its steps. Both limits are counts, so the result does not depend on the speed of the machine.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

import hypothesis
from hypothesis.errors import Unsatisfiable
from hypothesis.stateful import RuleBasedStateMachine, run_state_machine_as_test

from ..claims.scripts.calls import StartedCall
from ..claims.scripts.checking import ClusterCheckResult
from ..claims.scripts.cluster import SimulatedCluster
from ..harness.campaigns.source import describe_executables
from ..harness.services.machines.host import sharing_servers
from ..harness.shrinking.budget import EXECUTABLE_MACHINES, REPLAYS_MIN, SERVICE_MACHINES, WORK_MAX, WorkBudget
from ..harness.threads.hypothesis_api import capture_reports, encode_example, is_final_example
from ..histories.masking import redact
from ..histories.text import counted, escape_lines

__all__: list[str] = []

__tracebackhide__ = True  # pytest hides the frames of this module

VACUOUS_EXAMPLES_MAX: Final = 100
"""A search ends if this many examples were vacuous, and no other has ended. It is Hypothesis's `max_examples`."""

EXAMPLE_WORK: Final = 1_000
STEP_WORK: Final = 200
"""What Hypothesis and the check spend on an example and on a step, in the unit of `WorkBudget`."""


class Failure(NamedTuple):
    """A failed example. `choices` is what `hypothesis.reproduce_failure` takes."""

    error: Exception
    cluster: SimulatedCluster
    steps: int
    choices: bytes


class _Stopped(BaseException):
    """Ends a search before its next example."""


@dataclass
class ClusterSearch:
    """One search. The machine of each example reports to it.

    Attributes:
        is_shrinking: Whether a failure is known, so that each example is charged to the budget for shrinking.
        vacuous: The result of the last vacuous example, or "".
        undecided: Why the first example that was not vacuous could not be checked, or "".
        called, succeeded: The actions that the user's rules called, and those that succeeded.
        error: What the test raised, or None.
        failure: The smallest failed example, or None.
    """

    machine: Callable[[], RuleBasedStateMachine]
    settings: hypothesis.settings
    is_shrinking: bool = False
    vacuous: str = ""
    undecided: str = ""
    called: set[str] = field(default_factory=set)
    succeeded: set[str] = field(default_factory=set)
    error: Exception | None = None
    failure: Failure | None = None
    _vacuous_count: int = 0
    _has_other_example: bool = False
    _work: WorkBudget = field(default_factory=lambda: WorkBudget(limit=WORK_MAX))
    _replays: int = 0
    _is_stopped: bool = False

    def run(self) -> None:
        """Run the examples, and set `error`."""
        token = _search.set(self)
        try:
            with sharing_servers():
                with suppress(_Stopped):
                    self.error = self._test(self.machine)
                if self._is_stopped:  # Hypothesis may replace `_Stopped` with `Flaky`, since an example drew nothing
                    self.error = self._reproduce(self.failure) if self.failure else Unsatisfiable()
        finally:
            _search.reset(token)

    def _test(self, machine: Any) -> Exception | None:
        try:
            run_state_machine_as_test(machine, settings=self.settings)  # type: ignore[no-untyped-call, unused-ignore]
        except Exception as error:  # noqa: BLE001  # `ClusterMachine.run` raises it
            return error
        return None

    def _reproduce(self, failure: Failure) -> Exception:
        """Run a failed example again, and return its error with the steps as notes."""
        # The decorator changes what it is given, so it must not get the user's class.
        machine = hypothesis.reproduce_failure(hypothesis.__version__, failure.choices)(lambda: self.machine())  # noqa: PLW0108
        replays = self._replays
        with capture_reports() as steps:
            self._test(machine)
        assert self.failure is not None
        error = self.failure.error  # it is still the earlier error if the user's rules are not deterministic
        if error is not failure.error:
            for step in steps:
                error.add_note(str(step))
        error.add_note(f"Shrinking reached its limit after {counted(replays, 'example')}.")
        return error

    # --- for the machine

    def begin_example(self) -> None:
        """Stop the search if it has reached a limit."""
        is_hopeless = self._vacuous_count >= VACUOUS_EXAMPLES_MAX and not self._has_other_example
        is_spent = self._work.remaining <= 0 and self._replays >= REPLAYS_MIN
        if (is_hopeless or is_spent) and not is_final_example():
            self._is_stopped = True
            raise _Stopped

    def add_result(self, result: ClusterCheckResult, calls: Sequence[tuple[str, StartedCall]]) -> None:
        """Record the verdict on an example, and the actions and calls of the user's rules."""
        self.called.update(action for action, _ in calls)
        self.succeeded.update(action for action, call in calls if call.outcome == "ok")
        if result.is_vacuous:
            self.vacuous = str(result)
            self._vacuous_count += 1
            return
        self._has_other_example = True
        if result.verdict == "undecided":
            self.undecided = self.undecided or f"an example could not be checked\n{result}"

    def add_failure(self, error: BaseException, cluster: SimulatedCluster, steps: int) -> None:
        """Keep a failed example if it is the smallest, and print the first one before Hypothesis shrinks it."""
        self._has_other_example = True
        if not isinstance(error, Exception):  # such as that of `pytest.fail`, which passes through the search
            return
        if not self.is_shrinking and hypothesis.Phase.shrink in self.settings.phases and not is_final_example():
            self.is_shrinking = True
            failure = escape_lines(redact(f"{type(error).__name__}: {error}"))
            print(  # noqa: T201
                f"An example failed after {counted(steps, 'step')}:\n{failure}\nShrinking it.",
                file=sys.stderr,
                flush=True,
            )
        if self.failure is None or steps <= self.failure.steps or is_final_example():
            self.failure = Failure(error, cluster, steps, encode_example())

    def charge(self, cluster: SimulatedCluster, steps: int) -> None:
        """Add the work of an example, if it was run for shrinking."""
        if not self.is_shrinking:
            return
        plan = cluster.plan
        assert plan.script is not None
        if cluster.system.variant(plan.variant).is_service and not self._replays:
            has_executables = describe_executables(cluster._found.origin)  # noqa: SLF001
            self._work.weights = EXECUTABLE_MACHINES if has_executables else SERVICE_MACHINES
        self._work.charge_events(plan, cluster.trace, plan.script.events)
        self._work.spent += EXAMPLE_WORK + STEP_WORK * steps
        self._replays += 1


_search: Final[ContextVar[ClusterSearch | None]] = ContextVar("search", default=None)


def current_search() -> ClusterSearch | None:
    """Return the running search, or None if the machine was not started by `ClusterMachine.run`."""
    return _search.get()
