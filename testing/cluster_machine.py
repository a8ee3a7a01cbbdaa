"""A Hypothesis state machine that drives a `SimulatedCluster`.

Each example is one script, which is checked in `teardown`. Hypothesis knows only passing, failing and rejected examples,
so the verdicts map as follows: refuted fails, vacuous is rejected, and any other undecided verdict is kept in the
`ClusterSearch`. `ClusterMachine.run` reads that at the end, because it must neither be shrunk nor hide a later
refutation.

Deleting a step changes the timing of all later ones, so Hypothesis may be unable to shrink a failure that depends on a
race. If the shrunk example is still long, `run` therefore searches once more, among short examples only.
"""

from __future__ import annotations

import sys
from collections.abc import Collection, Hashable, Mapping
from itertools import combinations, count
from pathlib import Path
from typing import Any, ClassVar, Final

import hypothesis
from hypothesis import strategies as st
from hypothesis.errors import HypothesisException, Unsatisfiable
from hypothesis.stateful import RuleBasedStateMachine, precondition, rule

from ..claims.scripts.arguments import locate_system
from ..claims.scripts.calls import StartedCall
from ..claims.scripts.checking import ClusterCheckResult
from ..claims.scripts.cluster import SimulatedCluster, save_failure
from ..claims.scripts.services import targets_of
from ..claims.scripts.tracking import is_tracking, track
from ..harness.faults.crash_causes import OPTIONAL_POWER_LOSS, POWER_LOSS
from ..harness.plan import Fences
from ..harness.services.campaign.tactics import planner_of
from ..harness.services.description.definition import crashable_among
from ..harness.services.plans.faults import fault_kinds, has_power_loss, names_power_loss
from ..harness.shrinking.failure import find_move
from ..harness.threads.hypothesis_api import StopTest, check_cluster_api, is_final_example
from ..histories.errors import UsageError
from ..histories.text import as_names, escape_lines
from ..histories.truth import UndecidedError
from .causal_chain import cut_link, list_routes, needs_chain, run_chain
from .cluster_search import ClusterSearch, current_search

__all__ = ["ClusterMachine", "any_node"]

__tracebackhide__ = True  # pytest hides the frames of this module

FAULT_KINDS: Final = ("partition", "crash", "pause")
SLEEPS: Final = (1.0, 0.1, 0.01, 0.001)
"""The durations of the rule `sleep`: longer than an election, about a heartbeat, a round trip and a message delay."""

SHORT_STEPS_MAX: Final = 5
"""The steps of an example in the second search: enough for a write, a fault, a wait, a second write and a read."""

any_node: Final = st.runner().flatmap(
    lambda machine: st.sampled_from(targets_of(machine.cluster.system) or machine.cluster.nodes)
)
"""The strategy for a node of the machine's cluster, as in `@rule(node=any_node)`. It keeps to a service's `targets`."""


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

    A refuted example raises `RefutedError`. The test raises `UndecidedError` if in no example each check could
    have been refuted, if an action never succeeded, or if a check reached a limit.

    Attributes:
        system, suite, nodes, seed, variant, mutants, settings, timeout, determinism, validate_calls: As for
            `SimulatedCluster`. A file is relative to the module of the class.
        checks: The consistency models or claims to check. Default: the system's claims. If one of them may need
            final reads, each example ends with `SimulatedCluster.finish`. If they involve causality, some examples end
            with a cause and its effect on two keys, across a cut link.
        model: As for `SimulatedCluster.check`.
        faults: Which of partition, crash and pause to inject. Default: those that the system's budget allows.
            A service also has power-loss, and its default is its own `faults`.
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
    validate_calls: ClassVar[bool] = True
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
        check_cluster_api()
        super().__init__()
        cls = type(self)
        if cls.system is None:
            raise UsageError(f'{cls.__name__} needs a class attribute such as system = "raft-kv"')
        if search := current_search():
            search.begin_example()
        folder = Path(getattr(sys.modules.get(cls.__module__), "__file__", None) or ".").parent
        planner = planner_of(locate_system(cls.system, cls.suite, folder).system)
        self._service = planner.service if planner else None
        settings = cls.settings
        if self._service and cls.faults is None and not names_power_loss(",".join(self._service.faults)):
            settings = {**(settings or {}), OPTIONAL_POWER_LOSS: True}
        self.cluster = SimulatedCluster(
            cls.system,
            suite=cls.suite,
            nodes=cls.nodes,
            seed=cls.seed,
            variant=cls.variant,
            mutants=cls.mutants,
            settings=settings,
            timeout=cls.timeout,
            determinism=cls.determinism,
            validate_calls=cls.validate_calls,
            folder=folder,
        )
        try:
            kinds = self._choose_fault_kinds()
            self._routes = self._choose_routes() if "partition" in kinds else []
        except BaseException:  # Hypothesis does not tear down a machine that it could not create
            self.cluster.close()
            raise
        infrastructure = self._service.infrastructure if self._service else ()
        self._faults = [each for each in _list_faults(self.cluster.nodes, infrastructure) if each[0] in kinds]
        self._may_lose = "loss" in kinds
        self._route: tuple[str, str, str] | None = None
        self._values = count(1)
        self._steps = -1
        self._calls: list[tuple[str, StartedCall]] = []
        self._outer_error = sys.exc_info()[1]
        self._is_torn_down = False
        # Hypothesis has no hook after `teardown`, so this is the only place to notice an override that skips the check.
        vars(self)["teardown"] = self._require_teardown

    def _choose_fault_kinds(self) -> set[str]:
        known = list(FAULT_KINDS)
        allowed = set(self.cluster.system.budget.faults)
        if planner := planner_of(self.cluster.system):
            known.append(POWER_LOSS)
            profile = ",".join(planner.service.faults) or "calm"
            allowed = set(fault_kinds(planner.service, profile))
            if has_power_loss(profile):
                allowed.add(POWER_LOSS)
        kinds = allowed.intersection(known) if self.faults is None else set(as_names(self.faults))
        if unknown := kinds.difference(known):
            raise UsageError(
                f"faults may list {', '.join(known)}; for {min(unknown)!r}, add a rule that calls self.cluster.inject"
            )
        if "crash" in kinds:
            kinds.add("reboot")
        if "partition" in kinds:
            kinds.add("cut")
        if self.faults is None and "loss" in allowed:  # only a causal chain loses messages
            kinds.add("loss")
        return kinds

    def _choose_routes(self) -> list[tuple[str, str, str]]:
        """Return the routes of a causal chain, or [] if the checks need none."""
        cluster = self.cluster
        if not needs_chain(as_names(self.checks), cluster.plan, cluster._found.registry):  # noqa: SLF001
            return []
        return list_routes(targets_of(cluster.system) or cluster.nodes)

    @classmethod
    def run(cls, settings: hypothesis.settings | None = None) -> None:
        """Run the machine as a test, as `TestCase` does. `settings` replaces those of `TestCase`."""
        check_cluster_api()  # before the search, which would take the error for a failed example
        given = settings or cls.TestCase.settings
        chosen = hypothesis.settings(
            given,
            deadline=None,
            suppress_health_check=list(hypothesis.HealthCheck),
            report_multiple_bugs=False,  # only one run is saved
            phases=set(given.phases) - {hypothesis.Phase.explain},  # it points into the checkers
        )
        search = ClusterSearch(cls, chosen)
        search.run()
        if search.failure and search.failure.steps > SHORT_STEPS_MAX and hypothesis.Phase.shrink in chosen.phases:
            # The database would drop the long example, which cannot fail in so few steps.
            short_settings = hypothesis.settings(chosen, stateful_step_count=SHORT_STEPS_MAX, database=None)
            short = ClusterSearch(cls, short_settings, is_shrinking=True)
            short.run()
            if short.failure is not None and type(short.error) is type(search.error):
                search = short
        undecided = search.undecided
        if isinstance(search.error, Unsatisfiable) and search.vacuous:
            undecided = f"no example could have been refuted. The last one was\n{search.vacuous}"
        elif search.error is not None:
            if search.failure is not None:
                _save(search.failure.cluster, search.error)
            raise search.error
        if not undecided and (refused := search.called - search.succeeded):
            undecided = f"no call of {', '.join(sorted(refused))} succeeded in any example"
        if undecided:
            track(None)
            raise UndecidedError(f"{cls.__name__} is undecided: {escape_lines(undecided)}")

    def check_invariants(self, *arguments: Any, **keywords: Any) -> None:
        """Count the steps. Hypothesis calls this before the first step and after each one that returns."""
        self._steps += 1
        super().check_invariants(*arguments, **keywords)  # type: ignore[no-untyped-call, unused-ignore]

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
    # Hypothesis turns off a random subset of the rules in each example, and draws those choices inside the steps. With a
    # rule for each kind of fault, few examples would have calls, and steps would be hard to delete. What a rule draws
    # does not depend on earlier steps, for the same reason. Instead, a fault is skipped if it does not apply.

    @precondition(lambda self: self._faults)
    @rule(fault=st.runner().flatmap(lambda machine: st.sampled_from(machine._faults)))  # noqa: SLF001
    def inject(self, fault: tuple[str, ...]) -> None:
        """Cut some nodes off, cut one link, pause a node, or crash or reboot nodes if the budget allows one more."""
        kind, *nodes = fault
        if kind == "partition":
            self.cluster.partition(nodes)
        elif kind == "cut":
            self.cluster.partition(cut=cut_link(*nodes))
        elif kind in {"reboot", POWER_LOSS}:
            for node in nodes:
                if node in self.cluster.running and self._may_crash(node):
                    self.cluster.crash(node, cause=POWER_LOSS if kind == POWER_LOSS else "")
                    self.cluster.restart(node)
        elif nodes[0] not in self.cluster.running:
            return
        elif kind == "crash" and self._may_crash(nodes[0]):
            self.cluster.crash(nodes)
        elif kind == "pause" and nodes[0] not in self.cluster.paused:
            self.cluster.pause(nodes)

    @rule(by=st.sampled_from(["heal", "restart"]))
    def recover(self, by: str) -> None:
        """End the partitions and pauses, or restart the crashed nodes."""
        if by == "heal":
            self.cluster.heal()
            self.cluster.resume()
        else:
            self.cluster.restart()

    @rule(seconds=st.sampled_from(SLEEPS))
    def sleep(self, seconds: float) -> None:
        """Let time pass."""
        self.cluster.sleep(seconds)

    @precondition(lambda self: self._routes)
    @rule(route=st.runner().flatmap(lambda machine: st.sampled_from(machine._routes)))  # noqa: SLF001
    def end_with_causal_chain(self, route: tuple[str, str, str]) -> None:
        """After the last step, write a cause at the first node and its effect at the second, and read at the third."""
        self._route = route

    def _may_crash(self, node: str) -> bool:
        nodes = self.cluster.nodes
        crashable = crashable_among(self._service, nodes) if self._service else nodes
        if node not in crashable:
            return False
        size = len(crashable)
        limits = {"none": 0, "minority": (size - 1) // 2, "all": size}
        return len(self.cluster.crashed) < limits[self.cluster.system.budget.crashed_max]

    # --- the verdict

    def _require_teardown(self) -> None:
        try:
            type(self).teardown(self)
        finally:
            self.cluster.close()
            if search := current_search():
                search.charge(self.cluster, self._steps)
        if not self._is_torn_down and sys.exc_info()[1] in (None, self._outer_error):
            track(None)
            raise UndecidedError(
                f"{type(self).__name__} is undecided: nothing was checked; its teardown must call super().teardown()"
            )

    def teardown(self) -> None:
        """Wait for the started calls, and check the run. A subclass that overrides this must call it."""
        self._is_torn_down = True
        error = sys.exc_info()[1]
        if error is not None and error is not self._outer_error:  # a rule has failed, or Hypothesis ends the example
            self._record_failure(error)
            return
        try:
            self._check()
        except Exception as failure:
            self._record_failure(failure)
            raise

    def _check(self) -> None:
        may_move = bool(find_move(self.cluster.plan.operations))  # before `finish`, whose clients may move too
        result = self._check_run()
        if result.needs_finish and result.verdict != "refuted":
            self.cluster.finish()
            result = self._check_run()
        if self._route is not None and result.verdict != "refuted":
            run_chain(self.cluster, self._route, may_lose=self._may_lose, may_move=may_move)
            # Only a refutation counts. Otherwise the chain would make up for rules that test nothing.
            if (with_chain := self._check_run()).verdict == "refuted":
                result = with_chain
        search = current_search()
        if search is not None:
            search.add_result(result, self._calls)
        if result.is_vacuous and hypothesis.currently_in_test_context():
            hypothesis.reject()
        if result.verdict == "refuted" or search is None:
            bool(result)  # raises the same error as `assert result`, also under `python -O`

    def _check_run(self) -> ClusterCheckResult:
        return self.cluster.check(*as_names(self.checks), model=self.model)

    def _record_failure(self, error: BaseException) -> None:
        """Hand a failed example to the search, or save the shrunk one if the machine was started in another way."""
        if isinstance(error, HypothesisException | StopTest):
            return
        if search := current_search():
            search.add_failure(error, self.cluster, self._steps)
        elif isinstance(error, Exception) and is_final_example():
            _save(self.cluster, error)


def _save(cluster: SimulatedCluster, error: Exception) -> None:
    """Save the run of a failed example, or have the pytest plugin save it."""
    if is_tracking():
        track(cluster)
    else:
        error.add_note(save_failure(cluster))


def _list_faults(nodes: list[str], infrastructure: Collection[str]) -> list[tuple[str, ...]]:
    """Return each fault as its kind and its nodes, simplest first. A partition cuts off at most half of the nodes."""
    sides = [side for size in range(1, len(nodes) // 2 + 1) for side in combinations(nodes, size)]
    partitions = [("partition", *side) for side in sides]
    if len(nodes) > 2:  # between two nodes, the only link is already a partition
        partitions += [("cut", *link) for link in combinations(nodes, 2)]
    # A reboot is a crash and a restart in one step. Rebooting all nodes in turn finds lost state wherever it is kept,
    # so it is drawn as often as all single reboots.
    victims = [node for node in nodes if node not in infrastructure]
    reboots = [("reboot", *victims)] * len(victims) + [("reboot", node) for node in victims]
    reboots += [(POWER_LOSS, *each[1:]) for each in reboots]
    return partitions + reboots + [(kind, node) for kind in ("crash", "pause") for node in victims]
