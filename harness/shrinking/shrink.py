"""The shrinker: a greedy search for a failing plan with fewer and simpler operations and faults.

A *pass* is a generator of simpler candidate plans. The shrinker runs each candidate, and accepts it if it fails in the
same way. It then resumes the generator with `send`, so that the `yield` evaluates to True if the candidate was
accepted. A pass never runs a plan itself.

When no pass makes progress, the search is at a local minimum and tries a *detour*: a pass that changes the plan without
necessarily simplifying it, for example by choosing another seed. If the changed plan still fails, it is shrunk with the
ordinary passes. The result is accepted if it is smaller than the local minimum. Otherwise the search backtracks.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Final, NamedTuple, TypeAlias

from ...histories.errors import NondeterministicRun, UsageError
from ...histories.trace import LIFECYCLE
from ..plan import Plan, write_plan
from ..simulator.run import Run
from .failure import Failure, Simplify
from .faults import (
    convert_to_event_triggers,
    convert_to_timed_faults,
    merge_faults,
    remove_faults,
    simplify_faults,
    trigger_earlier,
)
from .links import override_deliveries, remove_overrides, round_overrides, simplify_environment
from .smaller import (
    merge_keys,
    remove_and_reseed,
    remove_clients,
    remove_nodes,
    remove_operations,
    renumber_clients,
    round_times,
    shorten_idle_time,
    truncate_run,
    try_other_seeds,
    use_observed_start_times,
)

REPLAYS_MAX: Final = 3_000
DETOUR_REPLAYS_MAX: Final = 800
DEAD_ENDS_MAX: Final = 3
"""The number of a detour's candidates that are shrunk without a smaller result before the detour is abandoned."""

Reproduce: TypeAlias = Callable[[Plan], Failure | None]
"""Runs and checks a plan. Returns the failure if the same claim fails with the same kind of anomaly."""


class Strategy(NamedTuple):
    """Passes that repeat until none makes progress, and detours that are tried in order after that."""

    passes: tuple[Simplify, ...]
    detours: tuple[Simplify, ...]


REMOVAL_PASSES: Final = (truncate_run, remove_faults, remove_overrides, remove_clients, remove_operations, remove_nodes)
SIMPLIFICATION_PASSES: Final = (
    shorten_idle_time,
    simplify_environment,
    merge_faults,
    simplify_faults,
    convert_to_event_triggers,
    trigger_earlier,
    merge_keys,
    round_times,
    round_overrides,
    renumber_clients,
)

STRATEGIES: Final = (
    Strategy(REMOVAL_PASSES, (remove_and_reseed,)),
    Strategy(
        REMOVAL_PASSES + SIMPLIFICATION_PASSES,
        (remove_and_reseed, override_deliveries, try_other_seeds, convert_to_timed_faults),
    ),
)
"""The default strategies. Removal comes first: it shortens replays, and simplified plans depend more on timing."""

CHEAP_STRATEGIES: Final = (
    Strategy((use_observed_start_times, *REMOVAL_PASSES), ()),
    Strategy(REMOVAL_PASSES + SIMPLIFICATION_PASSES, ()),
)
"""Strategies for expensive replays. They omit the detours, which use most of the replays."""


@dataclass(frozen=True)
class ShrinkResult:
    """The smallest plan found, its run, and the number of replays used."""

    plan: Plan
    run: Run
    replays: int


def shrink(
    failure: Failure,
    reproduce: Reproduce,
    *,
    replays_max: int = REPLAYS_MAX,
    until: float | None = None,
    is_out_of_budget: Callable[[], bool] = lambda: False,
    strategies: Sequence[Strategy] = (),
) -> ShrinkResult:
    """Return the smallest plan found that fails in the same way.

    The search stops after `replays_max` replays, at the Unix time `until`, or when `is_out_of_budget` returns True.
    Unix time is used because it is the only clock that processes and machines share. Two more replays confirm the
    result.

    Raises:
        NondeterministicRun: Two replays of the smallest plan differ.
    """
    search = _Search(
        failure, reproduce, replays_max, lambda: is_out_of_budget() or (until is not None and time.time() > until)
    )
    for strategy in strategies or STRATEGIES:
        search.run_to_fixpoint(strategy)
        while search.try_detours(strategy):
            search.run_to_fixpoint(strategy)
    plan = search.failure.plan
    return ShrinkResult(plan, _confirm(plan, reproduce), search.replays + 2)


def weight(plan: Plan) -> int:
    """Return the size of a plan, counting each fault as two operations."""
    operations, faults = plan.size
    return operations + 2 * faults


def severity(run: Run) -> int:
    """Return 0 if no initial node crashed, 1 if at most a minority was down at once, and 2 otherwise."""
    nodes, down, down_max = run.evidence.trace.nodes, set[str](), 0
    for note in run.evidence.trace.of_kind(*LIFECYCLE):
        if note.node in nodes:
            (down.add if note.kind == "crash" else down.discard)(note.node)
            down_max = max(down_max, len(down))
    return 0 if not down_max else 1 if 2 * down_max < len(nodes) else 2


def _confirm(plan: Plan, reproduce: Reproduce) -> Run:
    """Replay the plan twice, check that the runs are identical, and return the first."""
    first, second = reproduce(plan), reproduce(plan)
    if first is None or second is None or first.run.digest != second.run.digest:
        raise NondeterministicRun(plan.system, "two replays of its minimal failure differ")
    return first.run


class _Search:
    """The state of the search: the smallest failure so far and the remaining replays."""

    def __init__(
        self, failure: Failure, reproduce: Reproduce, replays_max: int, should_stop: Callable[[], bool]
    ) -> None:
        self.failure, self.replays, self._should_stop = failure, 0, should_stop
        self._reproduce, self._replays_max = reproduce, replays_max
        self._severity = severity(failure.run)
        self._visited = {write_plan(failure.plan)}
        self._rejected: set[bytes] = set()

    @property
    def is_out_of_budget(self) -> bool:
        return self.replays >= self._replays_max or self._should_stop()

    def run_to_fixpoint(self, strategy: Strategy) -> None:
        """Repeat the passes until none makes progress."""
        previous = None
        while previous != self.failure.plan and not self.is_out_of_budget:
            previous = self.failure.plan
            for simplify in strategy.passes:
                for _ in self._run_pass(simplify):
                    pass

    def try_detours(self, strategy: Strategy) -> bool:
        """Try the detours, and return whether one led to a smaller failure. An empty plan is already minimal."""
        return self.failure.plan.size != (0, 0) and any(
            self._try_detour(detour, strategy) for detour in strategy.detours
        )

    def _try_detour(self, detour: Simplify, strategy: Strategy) -> bool:
        """Shrink the detour's failing candidates in turn, and return whether one led to a smaller plan."""
        original, visited = self.failure, set(self._visited)
        overall_max, self._replays_max = self._replays_max, min(self._replays_max, self.replays + DETOUR_REPLAYS_MAX)
        for _ in islice(self._run_pass(detour), DEAD_ENDS_MAX):
            self.run_to_fixpoint(strategy)
            if weight(self.failure.plan) < weight(original.plan):
                break
            self.failure, self._visited = original, set(visited)
        self._replays_max = overall_max
        return self.failure is not original

    def _run_pass(self, simplify: Simplify) -> Iterator[Plan]:
        """Run a pass, and yield each of its candidates that fails in the same way."""
        proposals = simplify(self.failure)
        candidate = next(proposals, None)
        while candidate is not None and not self.is_out_of_budget:
            fails = self._attempt(candidate)
            if fails:
                yield candidate
            try:
                candidate = proposals.send(fails)
            except StopIteration:
                return

    def _attempt(self, candidate: Plan) -> bool:
        """Return whether the candidate fails in the same way, and if so make it the current failure.

        A candidate is rejected if it is invalid, breaks a precondition of the claim, or raises the `severity`: a
        failure with a minority down must not shrink to one with a majority down.
        """
        serialized = write_plan(candidate)
        if (
            serialized in self._visited
            or serialized in self._rejected
            or not self.failure.preconditions.allows(candidate)
        ):
            return False
        self.replays += 1
        try:
            failure = self._reproduce(candidate)
        except UsageError:
            failure = None
        if failure is None or severity(failure.run) > self._severity:
            self._rejected.add(serialized)
        else:
            self.failure = failure
            self._visited.add(serialized)
        return serialized in self._visited
