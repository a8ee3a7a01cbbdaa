"""Random simulation, for protocols that have too many states to visit.

Each run starts in a random initial state. A step chooses one of the enabled actions and then one of its choices, so an
action with many choices does not crowd out the others. Every second run gives the actions random weights, which reaches
states that need one action many times, or hardly ever. A run ends at its depth, or when no step leads to another state
within the bounds.

Cost: time linear in the steps, and memory linear in the depth of one run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import count
from random import Random
from typing import Any, Final

from ...histories.errors import UsageError
from ...specs.protocols.rules import Rules, SpecStep
from ...usercode.time_limits import TimeUp, time_limit
from .audit import Auditor, MutableStates
from .result import DEADLOCK, DeadlockMode, ExplorationResult, deadlock_mode
from .run import Behavior, find_run
from .shorten import shorten
from .slips import PASSED_ON, Slip, checked, showing_run, watching
from .tally import Tally

__all__ = ["Simulation", "simulate"]

RUNS_DEFAULT: Final = 1000
DEPTH_DEFAULT: Final = 100

PROGRESS_INTERVAL: Final = 1024
"""The number of states between two progress reports. It is a multiple of the auditor's `SAMPLE_INTERVAL`."""

WEIGHTS: Final = (1, 4, 16, 64)
"""The weights that an action can have in a run."""


@dataclass(frozen=True, kw_only=True)
class Simulation:
    """The size of a random simulation.

    Attributes:
        runs: The number of runs, or None to continue until the time limit.
        depth: The most steps in a run.
        seed: The random seed, 0 by default. The same seed gives the same runs.
    """

    runs: int | None = RUNS_DEFAULT
    depth: int = DEPTH_DEFAULT
    seed: int = 0


def simulate(
    rules: Rules,
    simulation: Simulation,
    *,
    timeout_s: float | None = None,
    on_progress: Callable[[int, int], None] | None = None,
    deadlock: bool | None = None,
) -> ExplorationResult:
    """Take random runs, stopping at the first state that violates an invariant.

    Deadlocks and refinement are checked as in `explore`. A run also ends when no step leads to another state within the
    bounds. Memory does not grow with the number of runs. A counterexample is shortened, but need not be a shortest one.
    Without one, the verdict is undecided unless `unvisited` and each action that no run took are accepted. Symmetry,
    fingerprints, several jobs and a limit on states apply only to `explore`.

    Args:
        rules: The protocol, from `rules_of`.
        simulation: The number and depth of the runs, and the seed.
        timeout_s: Stop after this many seconds.
        on_progress: A progress callback, called with the numbers of states and of runs.
        deadlock: Whether a deadlock is a counterexample. By default it is if the protocol has final states.

    Returns:
        The statistics of the simulation, and a shortened counterexample if it found one.

    Raises:
        UsageError: A rule has a slip (see `slips.py`), or the simulation would never end.
    """
    if simulation.runs is None and timeout_s is None:
        raise UsageError("a simulation needs a number of runs or a time limit")
    auditor, mode = Auditor(rules), deadlock_mode(rules, deadlock=deadlock)
    simulator = _Simulator(auditor, simulation, mode, on_progress)
    cut_short = ""
    try:
        with watching(rules), time_limit(timeout_s):
            try:
                simulator.take_runs()
            except MutableStates:
                simulator = _Simulator(auditor, simulation, mode, on_progress)
                simulator.take_runs()
    except TimeUp:
        if simulation.runs is not None:
            cut_short = f"the simulation timed out after {timeout_s:g} s; raise --timeout or lower --runs"
    return simulator.conclude(cut_short)


class _Simulator:
    """The state of a simulation.

    Attributes:
        states: The states of the current run.
        steps: The steps between them.
    """

    def __init__(
        self,
        auditor: Auditor,
        simulation: Simulation,
        mode: DeadlockMode,
        on_progress: Callable[[int, int], None] | None,
    ) -> None:
        self._auditor, self._rules, self._simulation, self._mode = auditor, auditor.rules, simulation, mode
        self._on_progress, self._tally = on_progress, Tally.for_rules(auditor.rules)
        self._rng = Random(simulation.seed)  # noqa: S311  # not for cryptography
        self._starts = auditor.rules.initial_states
        self._runs = self._visited = self._sample = self._longest = 0
        self._counterexample: Behavior | None = None
        self._deadlock: Behavior | None = None
        self.states: list[Any] = [auditor.rules.initial]
        self.steps: list[SpecStep] = []

    def take_runs(self) -> None:
        """Take runs until one is a counterexample."""
        try:
            for _ in count() if self._simulation.runs is None else range(self._simulation.runs):
                self._take_run()
                self._auditor.review(self.states)
                if self._counterexample is not None:
                    break
            self._auditor.recheck()
        except (*PASSED_ON, MutableStates):
            raise
        except (Exception, SystemExit) as error:
            self._auditor.review_mutability(self.states)
            raise self._auditor.diagnose(self._run_to(error), error) from error

    def conclude(self, cut_short: str) -> ExplorationResult:
        """Return the result, with its runs verified and shortened."""
        rules, run, deadlock, broken = checked(self._rules, repeats=0), self._counterexample, self._deadlock, ""
        with showing_run(self._rules):
            if deadlock is not None:
                self._auditor.verify(deadlock, is_deadlock=True)
                deadlock = self._shorten(rules, deadlock, _is_deadlock)
            if run is not None and run is self._deadlock:
                run, broken = deadlock, DEADLOCK
            elif run is not None:
                name = self._auditor.verify(run)
                run = self._shorten(rules, run, lambda rules, state: not rules.invariants[name](state))
                broken = self._auditor.verify(run)
        return ExplorationResult(
            states=self._visited,
            generated=self._runs + sum(self._tally.fired),
            depth=self._longest,
            has_invariants=bool(rules.invariants),
            broken=broken,
            run=run,
            cut_short=cut_short,
            deadlock_mode=self._mode,
            deadlock_run=deadlock,
            runs=self._runs,
            **self._tally.result_fields(self._rules),
        )

    def _shorten(self, checked_rules: Rules, run: Behavior, is_target: Callable[[Rules, Any], bool]) -> Behavior:
        """Shorten a run with the plain rules. If they raise, the checked rules tell which one did."""
        try:
            return shorten(self._rules, run, lambda state: is_target(self._rules, state))
        except PASSED_ON:
            raise
        except Exception:  # noqa: BLE001  # it is the user's code
            return shorten(checked_rules, run, lambda state: is_target(checked_rules, state))

    def _take_run(self) -> None:
        rng, actions = self._rng, self._rules.actions
        weights = [rng.choice(WEIGHTS) if self._runs % 2 else 1 for _ in actions]
        self.states, self.steps = [rng.choice(self._starts)], []
        self._runs += 1
        state = self.states[0]
        if not self._is_valid(state):
            self._counterexample = self._run()
        elif self._is_within(state):
            self._visit(state)
            while len(self.steps) < self._simulation.depth and self._take_step(weights):
                self._visit(self.states[-1])

    def _visit(self, state: Any) -> None:
        number = self._visited
        self._visited, self._longest = number + 1, max(self._longest, len(self.states))
        if number >= self._sample:
            self._sample = self._auditor.next_sample(number)
            self._auditor.expand(state, number)
            if self._on_progress is not None and not number % PROGRESS_INTERVAL:
                self._on_progress(number, self._runs)

    def _take_step(self, weights: Sequence[int]) -> bool:
        """Extend the run by a random step, and return whether it can go on."""
        state, tally, is_enabled = self.states[-1], self._tally, False
        for index, chosen, successor in self._shuffled_steps(state, weights):
            is_enabled = True
            tally.fired[index] += 1
            if tally.fired[index] >= tally.due[index]:
                tally.note_step(self._auditor, index, chosen, state, successor)
            if type(successor) is not type(state):
                self._auditor.check_successor(successor, state)
            hash(successor)  # as in an exhaustive search, a state that cannot be hashed is an error
            if successor == state:
                continue
            if not self._is_valid(successor):
                self._counterexample = self._run().then(self._rules.actions[index].with_choice(chosen), successor)
                return False
            if self._is_within(successor):
                self.states.append(successor)
                self.steps.append(self._rules.actions[index].with_choice(chosen))
                return True
            tally.cut_off += 1
        if not is_enabled and not (self._rules.is_final is not None and self._is_true(self._rules.is_final, state)):
            self._note_deadlock()
        return False

    def _shuffled_steps(self, state: Any, weights: Sequence[int]) -> Iterator[tuple[int, Any, Any]]:
        """Yield the enabled steps in a random order, computing only as many as are taken from the iterator."""
        random = self._rng.random
        indices, remaining = list(range(len(weights))), sum(weights)
        while indices:
            position, point = 0, int(random() * remaining)
            while (point := point - weights[indices[position]]) >= 0:
                position += 1
            index = indices.pop(position)
            remaining -= weights[index]
            action = self._rules.actions[index]
            choices = list(action.fixed or action.choices(state))
            while choices:
                chosen = choices.pop(int(random() * len(choices)))
                successor = action.rule(state, chosen) if len(action.domains) == 1 else action.rule(state, *chosen)
                if successor is not None:
                    yield index, chosen, successor

    def _note_deadlock(self) -> None:
        self._tally.deadlocks += 1
        if self._deadlock is None or len(self.steps) < len(self._deadlock.steps):
            self._deadlock = self._run()
        if self._mode == "refute":
            self._counterexample = self._deadlock

    def _run(self) -> Behavior:
        return Behavior(tuple(self.states), tuple(self.steps))

    def _run_to(self, error: BaseException) -> Behavior:
        """Return a short run to the state in which `error` was raised."""
        run = self._run()
        state = error.state if isinstance(error, Slip) else run.states[-1]
        if state in run.states:
            length = run.states.index(state)
            run = Behavior(run.states[: length + 1], run.steps[:length])
        try:
            if run.states[-1] != state:
                return (self._auditor.has_sampled(state) and find_run(self._rules, state)) or run
            return shorten(self._rules, run, lambda each: bool(each == run.states[-1]))
        except PASSED_ON:
            raise
        except Exception, SystemExit:  # noqa: BLE001  # the same slip, or another
            return run

    def _is_valid(self, state: Any) -> bool:
        return all(self._is_true(holds, state) for holds in self._rules.invariants.values())

    def _is_within(self, state: Any) -> bool:
        return self._rules.within is None or self._is_true(self._rules.within, state)

    def _is_true(self, rule: Callable[[Any], Any], state: Any) -> bool:
        return (result := rule(state)) is True or self._auditor.is_true(rule, result, state)


def _is_deadlock(rules: Rules, state: Any) -> bool:
    is_valid = all(holds(state) for holds in rules.invariants.values())
    if not is_valid or (rules.within is not None and not rules.within(state)):
        return False
    return next(rules.successors(state), None) is None and not (rules.is_final is not None and rules.is_final(state))
