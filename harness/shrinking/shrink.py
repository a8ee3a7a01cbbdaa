"""The shrinker: a greedy search for a failing plan with fewer and simpler operations and faults.

A candidate is accepted only if it fails in the same way. Candidates come from passes. A pass is a generator that yields
a simpler plan and is sent whether that plan failed; it never runs a plan itself.

A detour is a pass whose candidates need not be simpler, which lets the search leave a local minimum. If such a
candidate fails, the ordinary passes continue from it, and their result is accepted only if it is smaller than the plan
before the detour.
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
from .faults import at_events, at_times, earlier_events, fewer_faults, merged_faults, simpler_faults
from .links import fewer_deliveries, override_deliveries, rounder_deliveries, simpler_environment
from .smaller import (
    cut_time,
    fewer_clients,
    fewer_nodes,
    fewer_operations,
    less_waiting,
    numbered_clients,
    observed_start_times,
    one_key,
    other_seeds,
    rounder_times,
    smaller_with_other_seeds,
)

REPLAYS_MAX: Final = 3_000
DETOUR_REPLAYS_MAX: Final = 800
DEAD_ENDS_MAX: Final = 3
"""The number of failing candidates that may lead to nothing smaller before a detour is abandoned."""

Reproduce: TypeAlias = Callable[[Plan], Failure | None]
"""Runs and checks a plan. Returns the failure if the same claim fails with the same kind of anomaly."""


class Strategy(NamedTuple):
    """Passes that repeat until none makes progress, and detours that are tried in order after that."""

    passes: tuple[Simplify, ...]
    detours: tuple[Simplify, ...]


FEWER: Final = (cut_time, fewer_faults, fewer_deliveries, fewer_clients, fewer_operations, fewer_nodes)
SIMPLER: Final = (
    less_waiting,
    simpler_environment,
    merged_faults,
    simpler_faults,
    at_events,
    earlier_events,
    one_key,
    rounder_times,
    rounder_deliveries,
    numbered_clients,
)

STRATEGIES: Final = (
    Strategy(FEWER, (smaller_with_other_seeds,)),
    Strategy(FEWER + SIMPLER, (smaller_with_other_seeds, override_deliveries, other_seeds, at_times)),
)
"""The default strategies. Removal comes first: it shortens replays, and simplified plans depend more on timing."""

FRUGAL: Final = (Strategy((observed_start_times, *FEWER), ()), Strategy(FEWER + SIMPLER, ()))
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
    is_spent: Callable[[], bool] = lambda: False,
    strategies: Sequence[Strategy] = (),
) -> ShrinkResult:
    """Return the smallest plan found that fails in the same way, using `replays_max` replays and two to confirm it.

    The search also stops at `until`, a Unix time (the only clock that processes and machines share), or when `is_spent`
    reports that a limit of the caller is reached, such as a number of process starts.

    Raises:
        NondeterministicRun: Two replays of the smallest plan differ.
    """
    search = _Search(failure, reproduce, replays_max, lambda: is_spent() or (until is not None and time.time() > until))
    for strategy in strategies or STRATEGIES:
        search.settle(strategy)
        while search.detour(strategy):
            search.settle(strategy)
    plan = search.failure.plan
    return ShrinkResult(plan, _confirmed(plan, reproduce), search.replays + 2)


def weight(plan: Plan) -> int:
    """Return the size of a plan, counting each fault as two operations."""
    operations, faults = plan.size
    return operations + 2 * faults


def severity(run: Run) -> int:
    """Return 0 if no initial node crashed, 1 if at most a minority was down at once, and 2 otherwise."""
    nodes, down, most = run.evidence.trace.nodes, set[str](), 0
    for note in run.evidence.trace.of_kind(*LIFECYCLE):
        if note.node in nodes:
            (down.add if note.kind == "crash" else down.discard)(note.node)
            most = max(most, len(down))
    return 0 if not most else 1 if 2 * most < len(nodes) else 2


def _confirmed(plan: Plan, reproduce: Reproduce) -> Run:
    """Replay the plan twice, check that the runs are identical, and return the first."""
    first, second = reproduce(plan), reproduce(plan)
    if first is None or second is None or first.run.digest != second.run.digest:
        raise NondeterministicRun(plan.system, "two replays of its minimal failure differ")
    return first.run


class _Search:
    """The state of the search: the smallest failure so far and the remaining replays."""

    def __init__(self, failure: Failure, reproduce: Reproduce, replays_max: int, must_end: Callable[[], bool]) -> None:
        self.failure, self.replays, self._must_end = failure, 0, must_end
        self._reproduce, self._replays_max = reproduce, replays_max
        self._severity = severity(failure.run)
        self._visited = {write_plan(failure.plan)}
        self._rejected: set[bytes] = set()

    @property
    def is_spent(self) -> bool:
        return self.replays >= self._replays_max or self._must_end()

    def settle(self, strategy: Strategy) -> None:
        """Repeat the passes until none makes progress."""
        before = None
        while before != self.failure.plan and not self.is_spent:
            before = self.failure.plan
            for simplify in strategy.passes:
                for _ in self._accepted(simplify):
                    pass

    def detour(self, strategy: Strategy) -> bool:
        """Try the detours, and return whether one led to a smaller failure. An empty plan is already minimal."""
        return self.failure.plan.size != (0, 0) and any(
            self._try_detour(detour, strategy) for detour in strategy.detours
        )

    def _try_detour(self, detour: Simplify, strategy: Strategy) -> bool:
        """Shrink from each candidate of the detour, backtracking each time, until the result is smaller."""
        begun, visited = self.failure, set(self._visited)
        budget, self._replays_max = self._replays_max, min(self._replays_max, self.replays + DETOUR_REPLAYS_MAX)
        for _ in islice(self._accepted(detour), DEAD_ENDS_MAX):
            self.settle(strategy)
            if weight(self.failure.plan) < weight(begun.plan):
                break
            self.failure, self._visited = begun, set(visited)
        self._replays_max = budget
        return self.failure is not begun

    def _accepted(self, simplify: Simplify) -> Iterator[Plan]:
        """Run a pass, send it the result of each candidate, and yield the candidates that fail in the same way."""
        proposals = simplify(self.failure)
        candidate = next(proposals, None)
        while candidate is not None and not self.is_spent:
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
        text = write_plan(candidate)
        if text in self._visited or text in self._rejected or not self.failure.preconditions.allows(candidate):
            return False
        self.replays += 1
        try:
            failure = self._reproduce(candidate)
        except UsageError:
            failure = None
        if failure is None or severity(failure.run) > self._severity:
            self._rejected.add(text)
        else:
            self.failure = failure
            self._visited.add(text)
        return text in self._visited
