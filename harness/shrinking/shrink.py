"""The shrinker: a greedy search for a failing plan with fewer and simpler operations and faults.

A *pass* is a generator of simpler candidate plans. The shrinker runs each candidate, and accepts it if it fails in the
same way. It then resumes the generator with `send`, so that the `yield` evaluates to True if the candidate was
accepted. A pass never runs a plan itself.

When no pass makes progress, the search is at a local minimum and tries a *detour*: a pass that changes the plan without
necessarily simplifying it, for example by choosing another seed. If the changed plan still fails, it is shrunk with the
ordinary passes. The result is accepted if it is smaller than the local minimum. Otherwise the search backtracks.
Most detours find nothing, so each gets only a share of the remaining work (see `budget`). A small budget thus goes to
the ordinary passes first.

A plan with few operations and faults can still have a long run: idle nodes send heartbeats, and an election may take
several rounds. `ShrinkSearch.reduce_events` therefore samples other seeds, and keeps the run with the fewest events.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from dataclasses import dataclass
from math import inf
from typing import Final, NamedTuple, TypeAlias

from ...histories.errors import NondeterministicRun, UsageError
from ...histories.trace import LIFECYCLE
from ..plan import Plan, write_plan
from ..randomness import SeededRng, stream
from ..simulator.run import Run
from .budget import REPLAYS_MAX, REPLAYS_MIN, WorkBudget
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
    draw_shorter_plan,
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

DETOUR_REPLAYS_MAX: Final = 800
DETOUR_SHARE: Final = 0.25
"""The share of the remaining work that one detour may spend."""

DEAD_ENDS_MAX: Final = 3
"""The number of a detour's candidates that are shrunk without a smaller result before the detour is abandoned."""

SHORT_RUN_EVENTS: Final = 30
"""The number of events up to which a run is not worth shortening."""

REDUCTION_REPLAYS_MAX: Final = 400
REDUCTION_EVENTS_MAX: Final = 120_000
"""The size of the sample of `ShrinkSearch.reduce_events`. Each replay counts the events of the run that it starts from."""

Reproduce: TypeAlias = Callable[[Plan], Failure | None]
"""Runs and checks a plan. Returns the failure if the same claim fails with the same kind of anomaly."""


class Strategy(NamedTuple):
    """Passes that repeat until none makes progress, and detours that are tried in order after that.

    If `is_required` is set, the passes run even after the work has been spent. They run only once unless `repeats`
    is set. They end when they have spent `work_per_operation` for each operation of the plan that they started from,
    which does not make the search incomplete.
    """

    passes: tuple[Simplify, ...]
    detours: tuple[Simplify, ...]
    is_required: bool = False
    repeats: bool = True
    work_per_operation: float = inf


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

SHORTENING: Final = Strategy((truncate_run, shorten_idle_time, round_times), ())


@dataclass(frozen=True)
class ShrinkResult:
    """The smallest plan found, its run, the number of replays used, and whether the search ended within its budget."""

    plan: Plan
    run: Run
    replays: int
    is_complete: bool = False


def shrink(
    failure: Failure,
    reproduce: Reproduce,
    *,
    replays_max: int = REPLAYS_MAX,
    is_out_of_budget: Callable[[], bool] = lambda: False,
    strategies: Sequence[Strategy] = STRATEGIES,
    work: WorkBudget | None = None,
) -> ShrinkResult:
    """Return the smallest plan found that fails in the same way.

    The search stops after `replays_max` replays, when `is_out_of_budget` returns True, or when `reproduce` has spent
    `work`. Two more replays confirm the result.

    Raises:
        NondeterministicRun: Two replays of the smallest plan differ.
    """
    search = ShrinkSearch(failure, reproduce, replays_max, is_out_of_budget, work)
    for _ in search.steps(strategies):
        pass
    return search.confirm()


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


class ShrinkSearch:
    """The state of the search: the current failure and the remaining budget. `reproduce` must charge `work`."""

    def __init__(
        self,
        failure: Failure,
        reproduce: Reproduce,
        replays_max: int,
        should_stop: Callable[[], bool] = lambda: False,
        work: WorkBudget | None = None,
    ) -> None:
        self.failure, self.replays, self._should_stop = failure, 0, should_stop
        self._reproduce, self._replays_max = reproduce, replays_max
        self._work = work or WorkBudget()
        self._part_limit = inf  # the spent work at which the current strategy or detour ends
        self._is_required = False  # whether the current strategy is required
        self._has_cut_detour = False
        self._severity = severity(failure.run)
        self._visited = {write_plan(failure.plan)}
        self._rejected: set[bytes] = set()
        self.is_complete = False  # whether `steps` has ended within its budget

    @property
    def is_out_of_budget(self) -> bool:
        if self.replays >= self._replays_max or self._should_stop():
            return True
        if self._work.spent >= self._part_limit:
            return True
        return self._work.remaining <= 0 and self.replays >= REPLAYS_MIN and not self._is_required

    def steps(self, strategies: Sequence[Strategy]) -> Iterator[Failure]:
        """Run the search, and yield the smallest failure so far after each candidate."""
        for strategy in strategies:
            self._is_required = strategy.is_required
            operations = max(1, len(self.failure.plan.operations))
            self._part_limit = self._work.spent + operations * strategy.work_per_operation
            yield from self._run_to_fixpoint(strategy)
            self._part_limit = inf
            while (yield from self._try_detours(strategy)):
                yield from self._run_to_fixpoint(strategy)
        self._is_required = False
        self.is_complete = not (self.is_out_of_budget or self._has_cut_detour)

    def reduce_events(self) -> Iterator[Failure]:
        """Search for a run with fewer events, with the remaining work, and yield the shortest failure after each candidate.

        No candidate has more operations, faults or nodes than the current plan.
        """
        best, rng = self.failure, SeededRng(stream(self.failure.plan.seed, "shrinking"))
        replays = min(REDUCTION_REPLAYS_MAX, REDUCTION_EVENTS_MAX // max(1, best.run.event_count))
        self._replays_max = self.replays + replays
        for _ in range(replays):
            if self.is_out_of_budget or best.run.event_count <= SHORT_RUN_EVENTS:
                return
            if self._attempt(draw_shorter_plan(best, rng)):
                yield from (best for _ in self._run_pass(truncate_run))
                if self.failure.plan.nodes < best.plan.nodes or self.failure.run.event_count < best.run.event_count:
                    yield from (best for _ in self._run_to_fixpoint(SHORTENING))
            self.failure = best = min(best, self.failure, key=lambda each: (each.run.event_count, each.plan.nodes))
            yield best

    def confirm(self) -> ShrinkResult:
        """Replay the smallest plan twice, check that the runs are identical, and return the result of the search."""
        plan = self.failure.plan
        first, second = self._reproduce(plan), self._reproduce(plan)
        if first is None or second is None or first.run.digest != second.run.digest:
            raise NondeterministicRun(plan.system, "two replays of its minimal failure differ")
        return ShrinkResult(plan, first.run, self.replays + 2, self.is_complete)

    def _run_to_fixpoint(self, strategy: Strategy) -> Iterator[Failure]:
        """Repeat the passes until none makes progress."""
        previous = None
        while previous != self.failure.plan and not self.is_out_of_budget:
            previous = self.failure.plan
            for simplify in strategy.passes:
                for _ in self._run_pass(simplify):
                    yield self.failure
            if not strategy.repeats:
                return

    def _try_detours(self, strategy: Strategy) -> Generator[Failure, None, bool]:
        """Try the detours, and return whether one led to a smaller failure. An empty plan is already minimal."""
        original = self.failure
        for detour in strategy.detours if original.plan.size != (0, 0) else ():
            for _ in self._try_detour(detour, strategy):
                yield self.failure if weight(self.failure.plan) < weight(original.plan) else original
            if self.failure is not original:
                return True
        return False

    def _try_detour(self, detour: Simplify, strategy: Strategy) -> Iterator[object]:
        """Shrink the detour's failing candidates in turn, until one leads to a smaller plan."""
        original, visited = self.failure, set(self._visited)
        overall_max, self._replays_max = self._replays_max, min(self._replays_max, self.replays + DETOUR_REPLAYS_MAX)
        self._part_limit = self._work.spent + DETOUR_SHARE * self._work.remaining
        attempts, dead_ends = self._run_pass(detour), 0
        while dead_ends < DEAD_ENDS_MAX and (fails := next(attempts, None)) is not None:
            yield None
            if fails:
                yield from self._run_to_fixpoint(strategy)
                if weight(self.failure.plan) < weight(original.plan):
                    break
                self.failure, self._visited, dead_ends = original, set(visited), dead_ends + 1
        if self._work.spent >= self._part_limit:
            self._has_cut_detour = True
        self._part_limit = inf
        self._replays_max = overall_max

    def _run_pass(self, simplify: Simplify) -> Iterator[bool]:
        """Run a pass, and yield for each of its candidates whether it fails in the same way."""
        proposals = simplify(self.failure)
        candidate = next(proposals, None)
        while candidate is not None and not self.is_out_of_budget:
            fails = self._attempt(candidate)
            yield fails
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
