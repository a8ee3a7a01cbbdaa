"""The search for a linearization, in Python. It is the reference for the Rust version.

Source: Wing and Gong (1993), in the just-in-time form of Lowe ("Testing for linearizability", 2017). Events are
processed in order, and operations are linearized only when the next completion requires it. A *level* is the number of
completions passed, and a *signature* is an operation's call and result. Five rules prune the search without changing
its verdict:

- *Memoization*: no configuration is visited twice. A configuration is the level, the linearized operations that have
  not completed, the pending operations used, and the state.
- *Eager pure operations*: an operation that never changes the state is linearized as soon as it is possible. Having no
  effect in the current state is not enough: a pending write of the current value may be needed later.
- *Symmetry*: among operations with the same signature, the first to complete goes first, or the oldest if they are
  pending.
- *Dominance*: if two configurations differ only in the pending operations used, the one that used fewer of each kind
  subsumes the other.
- *Useful pending operations*: in a shortest linearization, a pending operation changes the state, and either enables a
  pure operation or lets the next operation reach a state that it could not reach otherwise.

The search is depth first and tries the operation that completes first, which is nearly always right for a correct
system. On failure it backtracks a few levels before it uses a pending operation, because the wrong choice is usually
recent.

Precondition: none; it works for any model.

Cost: exponential in the number of concurrent and pending operations in the worst case, and bounded by a step limit.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from collections.abc import Iterator, Sequence
from heapq import heappop, heappush
from itertools import pairwise
from typing import Final, NamedTuple, TypeAlias

import numpy as np

from ....specs.consistency.lattice import Contradiction
from ..result import StrategyResult
from ..subhistory import NEVER, Subhistory
from ..transitions import Purity, Transition

INVALID_ORDER: Final = "the search found an order that the model rejects"

MEMO_INTERVAL: Final = 16
"""Levels without a choice are memoized only at this interval, which bounds both memory and repeated work."""

BACKTRACK_DEPTHS: Final = (16, 8, 4)
"""How many levels to backtrack before using another pending operation. The search alternates, as none is always best."""

FIRST_TURN_STEPS: Final = 1 << 15
"""Number of steps with the first backtrack depth. Each later turn lasts twice as long as the one before."""


PendingUsed: TypeAlias = tuple[tuple[int, int], ...]

Trail: TypeAlias = "tuple[int, int, Trail] | None"
"""A linked list of the linearized operations, latest first, each with its resulting state."""


class Configuration(NamedTuple):
    """A node of the search.

    Attributes:
        level: The number of completions passed.
        done: The linearized operations that have not yet completed.
        pending_used: The number of linearized pending operations for each signature, sorted by signature.
        state: The code of the object's state.
        state_before_pending: The state before the last operation, if that is pending and has yet to prove useful.
            Otherwise None.
        trail: The path to this configuration.
    """

    level: int
    done: frozenset[int]
    pending_used: PendingUsed
    state: int
    state_before_pending: int | None
    trail: Trail

    def path(self) -> list[tuple[int, int]]:
        """Return the operations that led to this configuration, each with its resulting state."""
        path, entry = [], self.trail
        while entry is not None:
            operation, state, entry = entry
            path.append((operation, state))
        return path[::-1]


class _Choices(NamedTuple):
    """The successors of a configuration that has used `pending_count` pending operations.

    `pending_successors` use one more, and are tried after `successors`.
    """

    level: int
    pending_count: int
    successors: Iterator[Configuration]
    pending_successors: Iterator[Configuration] | None = None

    def priority(self, backtrack_depth: int) -> int:
        """Return the priority on the agenda. Higher is tried first."""
        return self.level - backtrack_depth * self.pending_count


def search(
    subhistory: Subhistory,
    pure: Purity,
    step: Transition,
    starts: Sequence[int],
    *,
    steps_max: int,
) -> StrategyResult:
    """Search for a linearization from any of the states `starts`, visiting at most `steps_max` configurations."""
    return _Search(subhistory, pure, step, steps_max).run(starts)


def is_valid_path(subhistory: Subhistory, step: Transition, start: int, path: Sequence[tuple[int, int]]) -> bool:
    """Return whether these operations and states form a linearization. The check uses none of the pruning rules."""
    order, states = (
        np.array([each for each, _ in path], dtype=np.int64),
        pairwise((start, *(state for _, state in path))),
    )
    steps = zip(subhistory.signature[order].tolist(), states, strict=True)
    return subhistory.is_order(order) and all(after in step(before, signature) for signature, (before, after) in steps)


class OpenOperations:
    """A sliding window of the operations that are open at a level: invoked before its completion, and not yet completed."""

    def __init__(self, subhistory: Subhistory) -> None:
        began, ended = subhistory.began.tolist(), subhistory.ended.tolist()
        completed = [at for at in range(len(subhistory)) if ended[at] != NEVER]
        self.by_completion = sorted(completed, key=lambda at: ended[at])
        """The operations in completion order: `by_completion[level]` completes next."""
        self.completions: list[int] = [ended[at] for at in self.by_completion]
        self._rank = {at: rank for rank, at in enumerate(self.by_completion)}
        self._entering: list[list[int]] = [[] for _ in self.by_completion]
        for at in completed:
            self._entering[bisect_left(self.completions, began[at])].append(at)
        self.pending: dict[int, tuple[list[int], list[int]]] = {}
        """For each signature, the pending operations (oldest first) and their invocation times."""
        for at, signature in enumerate(subhistory.signature.tolist()):
            if ended[at] == NEVER:
                indices, invocations = self.pending.setdefault(signature, ([], []))
                indices.append(at)
                invocations.append(began[at])
        self.level = 0
        self._open: list[tuple[int, int]] = []
        if self.by_completion:
            self._enter()

    def at(self, level: int) -> list[int]:
        """Return the non-pending operations that are open at `level`, in completion order."""
        while self.level < level:
            del self._open[0]
            self.level += 1
            self._enter()
        while self.level > level:
            for at in self._entering[self.level]:
                self._open.remove((self._rank[at], at))
            self.level -= 1
            self._open.insert(0, (self.level, self.by_completion[self.level]))
        return [at for _, at in self._open]

    def pending_at(self, level: int) -> Iterator[tuple[int, list[int]]]:
        """Yield each signature, latest first, with its pending operations that were invoked before this level's completion."""
        for signature, (indices, invocations) in reversed(self.pending.items()):
            yield signature, indices[: bisect_left(invocations, self.completions[level])]

    def _enter(self) -> None:
        for at in self._entering[self.level]:
            insort(self._open, (self._rank[at], at))


class _Agenda:
    """A priority queue of unexplored choices. Ties are broken last in, first out."""

    def __init__(self, backtrack_depth: int) -> None:
        self._backtrack_depth = backtrack_depth
        self._buckets: dict[int, list[_Choices]] = {}
        self._priorities: list[int] = []

    def __bool__(self) -> bool:
        return bool(self._priorities)

    def add(self, choices: _Choices) -> None:
        priority = choices.priority(self._backtrack_depth)
        if priority not in self._buckets:
            self._buckets[priority] = []
            heappush(self._priorities, -priority)
        self._buckets[priority].append(choices)

    def best(self) -> _Choices:
        return self._buckets[-self._priorities[0]][-1]

    def take(self) -> None:
        """Remove the choices with the highest priority."""
        priority = -self._priorities[0]
        self._buckets[priority].pop()
        if not self._buckets[priority]:
            del self._buckets[priority]
            heappop(self._priorities)

    def with_backtrack_depth(self, backtrack_depth: int) -> _Agenda:
        """Return the agenda reprioritized for another backtrack depth. Ties keep their order."""
        agenda = _Agenda(backtrack_depth)
        for priority in sorted(self._buckets):
            for choices in self._buckets[priority]:
                agenda.add(choices)
        return agenda


class _OutOfSteps(Exception):
    pass


class _Search:
    def __init__(self, subhistory: Subhistory, pure: Purity, step: Transition, steps_max: int) -> None:
        self.signature: list[int] = subhistory.signature.tolist()
        self.subhistory, self.pure, self.step, self.steps_max = subhistory, pure, step, steps_max
        self.window = OpenOperations(subhistory)
        self.steps = 0
        self.deepest = 0
        self.stuck_states: set[int] = set()
        self.visited: dict[tuple[int, frozenset[int], int, int | None], list[PendingUsed]] = {}

    def run(self, starts: Sequence[int]) -> StrategyResult:
        try:
            for state in starts:
                reached = self.search_from(Configuration(0, frozenset(), (), state, None, None))
                if reached is not None:
                    path = reached.path()
                    if not is_valid_path(self.subhistory, self.step, state, path):
                        raise Contradiction(INVALID_ORDER)
                    return StrategyResult(outcome="upheld", steps=self.steps, order=[each for each, _ in path])
        except _OutOfSteps:
            return self.build_failure(decided=False)
        return self.build_failure(decided=True)

    def build_failure(self, *, decided: bool) -> StrategyResult:
        return StrategyResult(
            outcome="refuted" if decided else "undecided",
            steps=self.steps,
            stuck_at=self.window.by_completion[self.deepest],
            stuck_states=sorted(self.stuck_states),
        )

    def search_from(self, root: Configuration) -> Configuration | None:
        """Search best first from `root`, and return a configuration that has passed all completions, if any."""
        agenda, turn, turn_end = _Agenda(BACKTRACK_DEPTHS[0]), 0, self.steps + FIRST_TURN_STEPS
        reached = self.advance(root)
        while reached is None or reached.level < len(self.window.by_completion):
            if reached is not None:
                pending_count = sum(times for _, times in reached.pending_used)
                agenda.add(_Choices(reached.level, pending_count, self.choices(reached), self.pending_choices(reached)))
            if self.steps >= turn_end:
                turn += 1
                turn_end += FIRST_TURN_STEPS << turn
                agenda = agenda.with_backtrack_depth(BACKTRACK_DEPTHS[turn % len(BACKTRACK_DEPTHS)])
            if not agenda:
                return None
            best = agenda.best()
            successor = next(best.successors, None)
            if successor is None:
                agenda.take()
                if best.pending_successors is not None:
                    agenda.add(_Choices(best.level, best.pending_count + 1, best.pending_successors))
            reached = None if successor is None else self.advance(successor)
        return reached

    def advance(self, at: Configuration) -> Configuration | None:
        """Advance until there is a choice to make. Return None if a dominating configuration was already visited."""
        while at.level < len(self.window.by_completion):
            if at.level > self.deepest:
                self.deepest = at.level
                self.stuck_states.clear()
            if self.steps == self.steps_max:
                raise _OutOfSteps
            self.steps += 1
            at = self.apply_pure_operations(at)
            due = self.window.by_completion[at.level]
            must_choose = due not in at.done
            if (must_choose or at.level % MEMO_INTERVAL == 0) and self.check_visited(at):
                return None
            if must_choose:
                if at.level == self.deepest:
                    self.stuck_states.add(at.state)
                return at
            at = at._replace(level=at.level + 1, done=at.done - {due}, state_before_pending=None)
        return at

    def apply_pure_operations(self, at: Configuration) -> Configuration:
        """Linearize every pure operation that is possible."""
        ready = [
            operation
            for operation in self.window.at(at.level)
            if operation not in at.done
            and self.pure[self.signature[operation]]
            and self.step(at.state, self.signature[operation])
        ]
        if not ready:
            return at
        trail = at.trail
        for operation in ready:
            trail = operation, at.state, trail
        return at._replace(done=at.done.union(ready), state_before_pending=None, trail=trail)

    def check_visited(self, at: Configuration) -> bool:
        """Return whether a dominating configuration was visited. If not, record this one."""
        for before in (None, at.state_before_pending):
            for used in self.visited.get((at.level, at.done, at.state, before), ()):
                if _is_subset(used, at.pending_used):
                    return True
        self.visited.setdefault((at.level, at.done, at.state, at.state_before_pending), []).append(at.pending_used)
        return False

    def choices(self, at: Configuration) -> Iterator[Configuration]:
        """Yield the successors that linearize one more non-pending operation."""
        tried = set()
        for operation in self.window.at(at.level):
            signature = self.signature[operation]
            if operation in at.done or self.pure[signature] or signature in tried:
                continue
            tried.add(signature)
            for state in self.useful_states(at, signature):
                yield at._replace(
                    done=at.done | {operation},
                    state=state,
                    state_before_pending=None,
                    trail=(operation, state, at.trail),
                )

    def pending_choices(self, at: Configuration) -> Iterator[Configuration]:
        """Yield the successors that linearize one more pending operation, latest signature first."""
        for signature, available in self.window.pending_at(at.level):
            counts = dict(at.pending_used)
            count = counts.get(signature, 0)
            if count == len(available):
                continue
            used = tuple(sorted({**counts, signature: count + 1}.items()))
            for state in self.useful_states(at, signature):
                if state == at.state:
                    continue
                successor = at._replace(
                    pending_used=used,
                    state=state,
                    state_before_pending=at.state,
                    trail=(available[count], state, at.trail),
                )
                if self.enables_progress(successor):
                    yield successor
                elif successor.level == self.deepest:
                    self.stuck_states.add(state)

    def enables_progress(self, at: Configuration) -> bool:
        """Return whether the pending operation that was just linearized enables anything new."""
        remaining = [self.signature[operation] for operation in self.window.at(at.level) if operation not in at.done]
        if any(
            self.step(at.state, signature) if self.pure[signature] else [*self.useful_states(at, signature)]
            for signature in remaining
        ):
            return True
        pending = (signature for signature, available in self.window.pending_at(at.level) if available)
        return any(state != at.state for signature in pending for state in self.useful_states(at, signature))

    def useful_states(self, at: Configuration, signature: int) -> Iterator[int]:
        """Yield the operation's next states, except those that it could reach without the preceding pending operation."""
        reachable_anyway = () if at.state_before_pending is None else self.step(at.state_before_pending, signature)
        return (state for state in self.step(at.state, signature) if state not in reachable_anyway)


def _is_subset(subset: PendingUsed, superset: PendingUsed) -> bool:
    """Return whether `subset` uses no signature more often than `superset` does."""
    counts = dict(superset)
    return all(times <= counts.get(signature, 0) for signature, times in subset)
