"""Shrinks a failing behavior to a shortest one.

The implementation may have state that it does not report, so a failure may depend on the path to a state. Every
candidate is therefore played from the start, and replaces the best behavior only if it fails and is smaller.

1. *Edits* are repeated until none helps: a shortest path to the failing step, deleting steps, shortcuts through the
   graph, earlier arguments, and one step in the place of two.
2. *Searches* play shorter behaviors in breadth-first order. They try one path to each state, which finds a shortest
   failure that depends only on the state, and then several paths, which differ in their recent or repeated steps.
3. A *random walk* changes the behavior for as long as it keeps failing, and may make it a little longer. This leaves a
   local minimum of the edits.
4. The *proof* plays all shorter behaviors, for as many lengths as the budget allows.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Final, TypeAlias

from ...randomness import stream
from .edits import Edits, Run
from .graph import ROOT, Step
from .player import Played, Player

WALK_SLACK_STEPS: Final = 2
"""The number of steps by which a behavior of the random walk may be longer than the best."""

WALK_CHANGES_PER_STEP: Final = 1_000
"""The random walk ends after this many changes for each step of the behavior."""

HISTORY_COST_FACTOR: Final = 10
HISTORY_STEPS_MIN: Final = 20_000
"""The phases that try several paths to a state have no natural end, even in a small graph. Together they may use
`HISTORY_COST_FACTOR` times the steps of the searches that try one path, and at least this many."""

Summary: TypeAlias = Callable[[Run], Hashable]
"""What a search remembers of a path. Of the paths to a state that have equal summaries, it tries only the first."""


@dataclass(frozen=True)
class Shrunk:
    """The result of shrinking.

    Attributes:
        played: The smallest failing behavior found.
        passing_steps: A length, not counting the start, up to which every behavior has passed. It is -1 for none.
    """

    played: Played
    passing_steps: int

    @property
    def is_shortest(self) -> bool:
        """Whether every shorter behavior was played and passed."""
        return self.passing_steps >= len(self.played.steps) - 2


class _BudgetSpent(Exception):
    """The current phase has used its share of the steps."""


class Shrinker:
    """Shrinks one failure. `result` is valid at any time, also after the player has raised an exception."""

    def __init__(self, player: Player, failed: Played, steps_max: int) -> None:
        """Prepare to shrink `failed` by playing or examining about `steps_max` steps."""
        self._player, self._moves = player, player.graph.moves
        self._edits = Edits(player, self._spend)
        self._best = failed
        self._passing_steps = -1
        self._tried: set[Run] = set()
        self._remaining = self._allowed = steps_max

    @property
    def result(self) -> Shrunk:
        """The best behavior so far."""
        return Shrunk(self._best, self._passing_steps)

    def shrink(self) -> None:
        """Run all phases. Each may use a share of the remaining steps."""
        self._within(1 / 2, self._edit)
        self._within(1 / 100, self._prove)
        same_action, before = self._is_failing_action, self._remaining
        self._search_and_edit(1 / 3, lambda: self._search(_nothing, ending=self._is_failing_step))
        self._search_and_edit(1 / 3, lambda: self._search(_nothing, ending=same_action))
        self._search_and_edit(1 / 4, lambda: self._search(_nothing))
        self._remaining = min(self._remaining, max(HISTORY_STEPS_MIN, HISTORY_COST_FACTOR * (before - self._remaining)))
        self._search_and_edit(
            1 / 10, lambda: self._search(_step_counts, ending=same_action, only=set(self._best.steps))
        )
        self._search_and_edit(1 / 10, lambda: self._search(_last_step, ending=same_action))
        self._search_and_edit(1 / 10, lambda: self._search(_action_counts, ending=same_action))
        if not self.result.is_shortest and self._within(2 / 3, self._walk):
            self._within(1 / 3, self._edit)
        self._within(1, self._prove)
        self._allowed = self._remaining = max(self._remaining, 100 * len(self._best.steps))
        self._within(1, partial(self._repeat, self._edits.simpler_arguments))

    def _search_and_edit(self, share: float, search: Callable[[], Iterable[Run]]) -> None:
        while not self.result.is_shortest and self._within(share, partial(self._try_each, search())):
            self._within(1 / 3, self._edit)

    def _within(self, share: float, phase: Callable[[], object]) -> bool:
        """Run a phase with a share of the remaining steps, and return whether it found a smaller failure."""
        before, self._allowed = self._best, int(self._remaining * share)
        with suppress(_BudgetSpent):
            phase()
        return self._best is not before

    def _spend(self, steps: int) -> None:
        if steps > self._allowed:
            raise _BudgetSpent
        self._allowed -= steps
        self._remaining -= steps
        self._player.before_step()

    def _try(self, run: Run) -> bool:
        """Play `run`, and keep it if it fails. It must be shorter than the best, or as long and simpler."""
        if not run or run in self._tried:
            return False
        self._spend(len(run))
        self._tried.add(run)
        played = self._player.play_steps(run)
        if played.failure is not None:
            self._best = played
        return played.failure is not None

    def _try_each(self, runs: Iterable[Run]) -> bool:
        return any(map(self._try, runs))

    def _repeat(self, edits: Callable[[Played], Iterable[Run]]) -> None:
        while self._try_each(edits(self._best)):
            pass

    def _edit(self) -> None:
        before = None
        while self._best is not before:
            before = self._best
            self._delete_steps()
            for edits in (self._edits.shortcuts, self._edits.deleted_pairs, self._edits.simpler_arguments):
                self._repeat(edits)
            self._try_each(self._edits.replacements(self._best))

    def _walk(self) -> None:
        rng, current = stream(0, "shrinking"), self._best
        for _ in range(WALK_CHANGES_PER_STEP * len(current.steps)):
            run = self._edits.mutation(current, rng)
            is_too_long = len(run) > len(self._best.steps) + WALK_SLACK_STEPS
            if is_too_long or run in self._tried or not any(map(self._is_failing_action, run)):
                continue
            self._spend(len(run))
            played = self._player.play_steps(run)
            if played.failure is None:
                self._tried.add(run)
                continue
            current = played
            if len(played.steps) < len(self._best.steps):
                self._best = played

    def _is_failing_step(self, step: Step) -> bool:
        return step is self._best.steps[-1]

    def _is_failing_action(self, step: Step) -> bool:
        return step.action == self._best.steps[-1].action

    def _delete_steps(self) -> None:
        """Try the most direct path to the failing step, and then delete ever smaller blocks, as in delta debugging."""
        self._try_each(self._edits.direct_paths(self._best, self._allowed // 8))
        size = len(self._best.steps) // 2
        while size:
            start = 1
            while start < len(steps := self._best.steps) - 1:
                end = min(start + size, len(steps) - 1)
                if not self._try(self._edits.enabled_part(steps[:start] + steps[end:])):
                    start += size
            size //= 2

    def _search(
        self, summary: Summary, *, ending: Callable[[Step], bool] = lambda _: True, only: Collection[Step] | None = None
    ) -> Iterator[Run]:
        """Yield behaviors that are shorter than the best, in order of length.

        Args:
            summary: Which paths to a state count as different.
            ending: Selects the behaviors to yield by their last step.
            only: The steps to use after the start, or None for all.
        """
        layer: list[tuple[Hashable, Run]] = [(ROOT, ())]
        seen: set[Hashable] = set()
        for _ in range(len(self._best.steps) - 1):
            following = []
            for state, path in layer:
                moves = self._moves(state)
                self._spend(1 + (len(moves) + len(path)) // 8)
                for step, targets in moves.items():
                    if only is None or step in only or state is ROOT:
                        run = (*path, step)
                        if ending(step):
                            yield run
                        remembered = summary(run)
                        for target in targets:
                            if (target, remembered) not in seen:
                                seen.add((target, remembered))
                                following.append((target, run))
            layer = following

    def _prove(self) -> None:
        """Play all behaviors of each length in turn, until one fails or the next length would exceed the budget."""
        layer: list[tuple[tuple[Hashable, ...], Run]] = [((ROOT,), ())]
        for length in range(1, len(self._best.steps)):
            following = []
            for states, path in layer:
                self._spend(1)
                steps = dict.fromkeys(step for state in states for step in self._moves(state))
                following += [(self._player.targets(states, step), (*path, step)) for step in steps]
                if len(following) * length > self._allowed:
                    return
            layer = following
            if length - 1 > self._passing_steps:
                if self._try_each(run for _, run in layer):
                    return
                self._passing_steps = length - 1


def _nothing(_run: Run) -> Hashable:
    return None


def _last_step(run: Run) -> Hashable:
    return run[-1]


def _step_counts(run: Run) -> Hashable:
    return tuple(sorted(map(id, run)))


def _action_counts(run: Run) -> Hashable:
    return tuple(sorted(step.action for step in run))
