"""A Hypothesis state machine that drives a `SimulatedCluster`.

Each example is one script, which is checked in `teardown`. Hypothesis knows only passing, failing and rejected examples,
so the verdicts map as follows: refuted fails, vacuous is rejected, and any other undecided verdict is kept in a `_Tally`.
`ClusterMachine.run` reads that at the end, because it must neither be shrunk nor hide a later refutation.
"""

from __future__ import annotations

import sys
from collections.abc import Collection, Hashable, Mapping
from contextvars import ContextVar
from dataclasses import dataclass, field
from itertools import combinations, count
from pathlib import Path
from typing import Any, ClassVar, Final

import hypothesis
from hypothesis import strategies as st
from hypothesis.control import current_build_context
from hypothesis.errors import HypothesisException, Unsatisfiable
from hypothesis.stateful import RuleBasedStateMachine, precondition, rule, run_state_machine_as_test

from ..claims.scripts.calls import StartedCall
from ..claims.scripts.cluster import SimulatedCluster, save_failure
from ..claims.scripts.tracking import is_tracking, track
from ..harness.plan import Fences
from ..histories.errors import UsageError
from ..histories.text import as_names

__all__ = ["ClusterMachine", "any_node"]

__tracebackhide__ = True  # pytest hides the frames of this module

FAULT_RULES: Final = ("partition", "crash", "pause")
SLEEPS: Final = (1.0, 0.1, 0.01, 0.001)
"""The durations of the rule `sleep`: longer than an election, about a heartbeat, a round trip and a message delay."""

any_node: Final = st.runner().flatmap(lambda machine: st.sampled_from(machine.cluster.nodes))
"""The strategy for a node of the machine's cluster, as in `@rule(node=any_node)`."""


@dataclass
class _Tally:
    """What the examples of one test have shown.

    Attributes:
        vacuous: The result of the last vacuous example, or "".
        undecided: The result of the first example that was undecided for another reason, or "".
        called, succeeded: The actions that were called, and those that succeeded.
    """

    vacuous: str = ""
    undecided: str = ""
    called: set[str] = field(default_factory=set)
    succeeded: set[str] = field(default_factory=set)


_tally: Final[ContextVar[_Tally | None]] = ContextVar("tally", default=None)


class ClusterMachine(RuleBasedStateMachine):
    """A state machine with rules for faults and time, whose history is checked at the end. Add rules for calls.

        class Store(ClusterMachine):
            system = "raft-kv"

            @rule(node=any_node)
            def put(self, node):
                self.call("put", "x", self.unique(), at=node)

            @rule(node=any_node)
            def get(self, node):
                self.call("get", "x", at=node)

        TestStore = Store.TestCase

    An example fails if it is refuted or a node raises. The test fails as undecided if no example could have been
    refuted, if an action never succeeded, or if a check reached a limit.

    Attributes:
        system, suite, nodes, seed, variant, mutants, settings, timeout, determinism: As for `SimulatedCluster`. A file is
            relative to the module of the class.
        checks: The consistency models or claims to check. Default: the system's safety claims.
        model: As for `SimulatedCluster.check`.
        faults: Which of partition, crash and pause to inject. Default: those that the system's budget allows.
        cluster: The cluster of the current example.
    """

    system: ClassVar[Any] = None
    suite: ClassVar[str | None] = None
    nodes: ClassVar[int | None] = None
    seed: ClassVar[int] = 0
    variant: ClassVar[str] = "reference"
    mutants: ClassVar[str | Collection[str]] = ()
    settings: ClassVar[Mapping[str, Any] | None] = None
    timeout: ClassVar[float | None] = None
    determinism: ClassVar[Fences] = "strict"
    checks: ClassVar[str | Collection[str]] = ()
    model: ClassVar[str] = ""
    faults: ClassVar[str | Collection[str] | None] = None

    def __init_subclass__(cls, **keywords: Any) -> None:
        super().__init_subclass__(**keywords)

        def run_test(case: Any) -> None:
            cls.run(case.settings)

        # The plugins of Hypothesis recognize the test by the attributes of this method.
        vars(run_test).update(vars(cls.TestCase.runTest))
        cls.TestCase.runTest = run_test  # type: ignore[method-assign, assignment]

    def __init__(self) -> None:
        super().__init__()
        cls = type(self)
        if cls.system is None:
            raise UsageError(f'{cls.__name__} needs a class attribute such as system = "raft-kv"')
        self.cluster = SimulatedCluster(
            cls.system,
            suite=cls.suite,
            nodes=cls.nodes,
            seed=cls.seed,
            variant=cls.variant,
            mutants=cls.mutants,
            settings=cls.settings,
            timeout=cls.timeout,
            determinism=cls.determinism,
            folder=Path(getattr(sys.modules.get(cls.__module__), "__file__", None) or ".").parent,
        )
        allowed = self.cluster.system.budget.faults.intersection(FAULT_RULES)
        self._faults = allowed if cls.faults is None else frozenset(as_names(cls.faults))
        if unknown := self._faults.difference(FAULT_RULES):
            raise UsageError(
                f"faults may list {', '.join(FAULT_RULES)}; for {min(unknown)!r}, add a rule that calls self.cluster.inject"
            )
        self._values = count(1)
        self._calls: list[tuple[str, StartedCall]] = []
        self._outer_error = sys.exc_info()[1]

    @classmethod
    def run(cls, settings: hypothesis.settings | None = None) -> None:
        """Run the machine as a test, as `TestCase` does. `settings` replaces those of `TestCase`."""
        given = settings or cls.TestCase.settings
        chosen = hypothesis.settings(
            given,
            deadline=None,
            suppress_health_check=list(hypothesis.HealthCheck),
            report_multiple_bugs=False,  # only one run is saved
            phases=[
                each for each in given.phases if each is not hypothesis.Phase.explain
            ],  # it points into the checkers
        )
        tally = _Tally()
        token = _tally.set(tally)
        try:
            run_state_machine_as_test(cls, settings=chosen)  # type: ignore[no-untyped-call, unused-ignore]
        except Unsatisfiable:
            if not tally.vacuous:
                raise
            tally.undecided = f"no example could have been refuted. The last one was\n{tally.vacuous}"
        finally:
            _tally.reset(token)
        if not tally.undecided and (refused := tally.called - tally.succeeded):
            tally.undecided = f"no call of {', '.join(sorted(refused))} succeeded in any example"
        if tally.undecided:
            track(None)
            raise AssertionError(f"{cls.__name__} is undecided: {tally.undecided}")

    # --- for the user's rules

    def unique(self) -> int:
        """Return 1, 2, 3, ... Distinct values let a checker tell which write a read has seen."""
        return next(self._values)

    def start(self, action: str, *arguments: Any, at: str | None = None, **options: Any) -> StartedCall:
        """Begin a call that overlaps the following steps, as `SimulatedCluster.start` does."""
        call = self.cluster.start(action, *arguments, at=at, **options)
        self._calls.append((action, call))
        return call

    def call(
        self, action: str, *arguments: Any, at: str | None = None, client: Hashable = None, timeout: float | None = None
    ) -> StartedCall:
        """Make a call and wait until it is done. A refusal or an unknown outcome is recorded and raises nothing."""
        return self.start(action, *arguments, at=at, client=client, timeout=timeout).wait()

    # --- rules
    # What a rule draws does not depend on earlier steps, so that Hypothesis can delete any of them. Instead, a rule does
    # nothing if it does not apply.

    @precondition(lambda self: "partition" in self._faults and len(self.cluster.nodes) > 1)
    @rule(side=st.runner().flatmap(lambda machine: st.sampled_from(_sides(machine.cluster.nodes))))
    def partition(self, side: tuple[str, ...]) -> None:
        """Cut some nodes off from the others."""
        self.cluster.partition(side)

    @precondition(lambda self: "crash" in self._faults)
    @rule(node=any_node)
    def crash(self, node: str) -> None:
        """Crash a node, if the budget allows one more."""
        if node in self.cluster.running and self._may_crash():
            self.cluster.crash(node)

    @precondition(lambda self: "pause" in self._faults)
    @rule(node=any_node)
    def pause(self, node: str) -> None:
        """Pause a node."""
        if node in self.cluster.running and node not in self.cluster.paused:
            self.cluster.pause(node)

    @rule()
    def heal(self) -> None:
        """End the partitions and pauses."""
        self.cluster.heal()
        self.cluster.resume()

    @precondition(lambda self: "crash" in self._faults)
    @rule()
    def restart(self) -> None:
        """Restart the crashed nodes."""
        self.cluster.restart()

    @rule(seconds=st.sampled_from(SLEEPS))
    def sleep(self, seconds: float) -> None:
        """Let time pass."""
        self.cluster.sleep(seconds)

    def _may_crash(self) -> bool:
        size = len(self.cluster.nodes)
        limits = {"none": 0, "minority": (size - 1) // 2, "all": size}
        return len(self.cluster.crashed) < limits[self.cluster.system.budget.crashed_max]

    # --- the verdict

    def teardown(self) -> None:
        """Wait for the started calls, and check the run. A subclass that overrides this must call it."""
        error = sys.exc_info()[1]
        if error is not None and error is not self._outer_error:  # a rule has failed, or Hypothesis ends the example
            self._save_if_final(error)
            return
        try:
            self._check()
        except Exception as failure:
            self._save_if_final(failure)
            raise

    def _check(self) -> None:
        for _, call in self._calls:
            call.wait()
        result = self.cluster.check(*as_names(self.checks), model=self.model)
        tally = _tally.get()
        if tally is not None:
            tally.called.update(action for action, _ in self._calls)
            tally.succeeded.update(action for action, call in self._calls if call.outcome == "ok")
        if result.verdict == "upheld":
            return
        if result.is_vacuous and hypothesis.currently_in_test_context():
            if tally is not None:
                tally.vacuous = str(result)
            hypothesis.reject()
        if result.verdict == "refuted" or tally is None:
            raise AssertionError(str(result))
        tally.undecided = tally.undecided or f"an example could not be checked\n{result}"

    def _save_if_final(self, error: BaseException) -> None:
        """Save the shrunk example, unless the pytest plugin will."""
        if is_tracking() or not isinstance(error, Exception) or isinstance(error, HypothesisException):
            return
        if hypothesis.currently_in_test_context() and current_build_context().is_final:
            error.add_note(save_failure(self.cluster))


def _sides(nodes: list[str]) -> list[tuple[str, ...]]:
    """Return the groups of at most half of the nodes, smallest first."""
    return [side for size in range(1, len(nodes) // 2 + 1) for side in combinations(nodes, size)]
