"""Explicit-state model checking by breadth-first search, which finds a shortest counterexample.

A *level* is the list of states at one depth. With several processes, each expands one slice of the level, its *share*.
A worker reports only the few steps that lead to new states, and the parent replays them in order. The counts and the
counterexample are therefore the same as with one process.

Cost: time linear in the reachable transitions, and memory linear in the reachable states.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, TypeAlias

from ...aliases import renamed_parameters
from ...histories.errors import UsageError
from ...specs.protocols.rules import Rules
from ..time_limit import TimeUp, time_limit
from .fingerprint import check_fingerprintable, fingerprint
from .forks import forked
from .run import Behavior, reconstruct_run

ProgressCallback: TypeAlias = Callable[[int, int], None]
"""A callback that periodically receives the number of states found and the current depth."""

Key: TypeAlias = Callable[[Any], Any]

PROGRESS_INTERVAL: Final = 4096
"""The number of states expanded between two progress reports."""

SHARE_MIN: Final = 512
"""The fewest states for which a worker process is started."""

_WorkerResult: TypeAlias = tuple[list[tuple[int, int, int]], list[int]]
"""A worker's result: the steps to new states as (state, action, choice) indices, and the step count of each action."""


@dataclass(frozen=True, kw_only=True)
class ExplorationResult:
    """The result of `explore`.

    Attributes:
        states: The number of distinct states found within the bounds.
        generated: The number of steps taken, including those that leave the bounds, plus one for the initial state.
        depth: The number of states in the longest of the shortest runs.
        fired: The number of steps taken, by action.
        broken: The name of the violated invariant, or "" if there is none.
        run: A shortest counterexample, or None.
        cut_short: The reason why the search stopped early, or "" if it did not.
    """

    states: int
    generated: int
    depth: int
    fired: Mapping[str, int]
    broken: str = ""
    run: Behavior | None = None
    cut_short: str = ""

    @property
    def never_fired(self) -> list[str]:
        """The actions that were never enabled."""
        return [name for name, steps in self.fired.items() if not steps]


@renamed_parameters(lean="fingerprints", heard="on_progress")
def explore(
    rules: Rules,
    *,
    fingerprints: bool = False,
    symmetric: bool = False,
    states_max: int | None = None,
    timeout_s: float | None = None,
    on_progress: ProgressCallback | None = None,
    jobs: int = 1,
) -> ExplorationResult:
    """Visit every state within the bounds, stopping at the first that violates an invariant.

    Args:
        rules: The protocol, from `rules_of`.
        fingerprints: Store 64-bit fingerprints instead of states.
        symmetric: Apply symmetry reduction, using the protocol's `canonical` method.
        states_max: Stop after this many states.
        timeout_s: Stop after this many seconds.
        on_progress: A progress callback, called with the number of states and the depth.
        jobs: The number of processes.

    Returns:
        The statistics of the search, and a counterexample if it found one.

    Raises:
        UsageError: The protocol does not support symmetry reduction, or its states cannot be fingerprinted.
    """
    checks = [*rules.invariants.values(), *([check_fingerprintable] if fingerprints else [])]
    explorer = _Explorer(
        rules,
        _key_function(rules, fingerprints=fingerprints, symmetric=symmetric),
        checks,
        states_max,
        on_progress or _ignore_progress,
        jobs,
    )
    return explorer.explore(timeout_s)


def _key_function(rules: Rules, *, fingerprints: bool, symmetric: bool) -> Key | None:
    """Return the function that identifies a state, or None to use the state itself."""
    if not symmetric:
        return fingerprint if fingerprints else None
    canonical = rules.unnamed
    if canonical is None:
        raise UsageError("symmetry reduction needs a method 'canonical', which the protocol does not have")
    return (lambda state: fingerprint(canonical(state))) if fingerprints else canonical


def _ignore_progress(_states: int, _depth: int) -> None:
    pass


class _Violation(Exception):
    """A state violates an invariant. The arguments are the keys of its predecessor and of the state."""


class _StateLimit(Exception):
    """The search reached `states_max`."""


@dataclass
class _Explorer:
    """The state of a breadth-first search.

    Attributes:
        key: The function that identifies a state, or None to use the state itself.
        checks: The predicates that every state must satisfy.
        seen: The key of each state's predecessor, by key.
        fired: The number of steps taken by each action.
        depth: The number of levels so far.
    """

    rules: Rules
    key: Key | None
    checks: Sequence[Callable[[Any], bool]]
    states_max: int | None
    on_progress: ProgressCallback
    jobs: int
    seen: dict[Any, Any] = field(default_factory=dict)
    fired: list[int] = field(default_factory=list)
    depth: int = 1

    def explore(self, timeout_s: float | None) -> ExplorationResult:
        self.seen = {self._key_of(self.rules.initial): None}
        self.fired = [0] * len(self.rules.actions)
        try:
            with time_limit(timeout_s):
                self._visit_all()
        except _Violation as violation:
            return self._refuted(*violation.args)
        except _StateLimit:
            return self._result(cut_short=f"there are more than {self.states_max:,} states")
        except TimeUp:
            return self._result(cut_short=f"model checking timed out after {timeout_s:g} s")
        return self._result()

    def _visit_all(self) -> None:
        level = [self.rules.initial]
        if not all(holds(level[0]) for holds in self.checks):
            raise _Violation(None, self._key_of(level[0]))
        while level:
            level = self._expand_level(level)
            self.depth += bool(level)

    def _expand_level(self, level: list[Any]) -> list[Any]:
        """Return the next level.

        If the search may end within a share, the parent expands that share again, so that it stops at the same state as
        a single process.
        """
        jobs = min(self.jobs, len(level) // SHARE_MIN)
        if jobs < 2:
            return list(self._next_level(level))
        own_share, *shares = (level[len(level) * job // jobs : len(level) * (job + 1) // jobs] for job in range(jobs))
        with forked(self._expand_share, shares) as results:
            next_level = list(self._next_level(own_share))
            for share, result in zip(shares, results, strict=True):
                if result is None or self._would_exceed_limit(len(result[0])):
                    next_level += self._next_level(share)
                else:
                    next_level += self._replay_share(share, result)
        return next_level

    def _expand_share(self, share: list[Any]) -> _WorkerResult | None:
        """Expand a share in a worker. Return None if an invariant is violated."""
        rules, seen, key, new = self.rules, self.seen, self.key, set[Any]()
        steps, fired = [], [0] * len(self.fired)
        for state_index, state in enumerate(share):
            for action, chosen, successor in rules.successors(state):
                fired[action] += 1
                next_key = successor if key is None else key(successor)
                if next_key in new or next_key in seen:
                    continue
                if not all(holds(successor) for holds in self.checks):
                    return None
                if rules.within is None or rules.within(successor):
                    new.add(next_key)
                    choices = rules.actions[action].fixed or rules.actions[action].choices(state)
                    steps.append((state_index, action, choices.index(chosen)))
        return steps, fired

    def _replay_share(self, share: list[Any], result: _WorkerResult) -> Iterator[Any]:
        """Replay a worker's steps, and yield the states that no earlier share has reached."""
        steps, fired = result
        self.fired = [own + more for own, more in zip(self.fired, fired, strict=True)]
        seen, key, actions = self.seen, self.key, self.rules.actions
        for state_index, action_index, choice_index in steps:
            state, action = share[state_index], actions[action_index]
            chosen = (action.fixed or action.choices(state))[choice_index]
            successor = action.rule(state, chosen) if len(action.domains) == 1 else action.rule(state, *chosen)
            next_key = successor if key is None else key(successor)
            if next_key not in seen:
                seen[next_key] = state if key is None else key(state)
                yield successor

    def _would_exceed_limit(self, new_states: int) -> bool:
        return self.states_max is not None and len(self.seen) + new_states > self.states_max

    def _next_level(self, level: list[Any]) -> Iterator[Any]:
        """Yield the new successors of the states in `level`."""
        seen, key, fired, checks = self.seen, self.key, self.fired, self.checks
        successors, within = self.rules.successors, self.rules.within
        for index, state in enumerate(level):
            if not index % PROGRESS_INTERVAL:
                self.on_progress(len(seen), self.depth)
            if self.states_max is not None and len(seen) > self.states_max:
                raise _StateLimit
            state_key = state if key is None else key(state)
            for action, _, successor in successors(state):
                fired[action] += 1
                next_key = successor if key is None else key(successor)
                if next_key in seen:
                    continue
                for holds in checks:
                    if not holds(successor):
                        raise _Violation(state_key, next_key)
                if within is None or within(successor):
                    seen[next_key] = state_key
                    yield successor

    def _key_of(self, state: Any) -> Any:
        return state if self.key is None else self.key(state)

    def _refuted(self, before: Any, last: Any) -> ExplorationResult:
        """Return the result for a counterexample that ends with the states whose keys are `before` and `last`."""
        keys = [last]
        while before is not None:
            keys.append(before)
            before = self.seen[before]
        run = reconstruct_run(self.rules, reversed(keys), self._key_of)
        broken = next(name for name, holds in self.rules.invariants.items() if not holds(run.states[-1]))
        return self._result(broken=broken, run=run)

    def _result(self, **outcome: Any) -> ExplorationResult:
        return ExplorationResult(
            states=len(self.seen),
            generated=1 + sum(self.fired),
            depth=self.depth,
            fired={action.name: steps for action, steps in zip(self.rules.actions, self.fired, strict=True)},
            **outcome,
        )
