"""Shrinks a failing behavior to a shortest one.

The implementation may have state that it does not report, so a failure may depend on the path to a state. Every
candidate is therefore played from the start, and replaces the best behavior only if it fails and is smaller.

1. *Edits* are repeated until none helps: a shortest path to the failing step, deleting steps, shortcuts through the
   graph, and earlier arguments.
2. *Searches* play shorter behaviors in breadth-first order. They try one path to each state, which finds a shortest
   failure that depends only on the state, and then several paths, which differ in their recent or repeated steps.
3. The *proof* plays all shorter behaviors, for as many lengths as the budget allows.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Final, TypeAlias

from .graph import ROOT, Step
from .player import Played, Player

SHORTCUT_STATES_MAX: Final = 500
"""The number of states that the search for shortcuts from one state may visit."""

SIMPLER_STEPS_MAX: Final = 8
"""The number of earlier choices of arguments that are tried in the place of a step."""

Run: TypeAlias = tuple[Step, ...]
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
        searches: list[Callable[[], Iterable[Run]]] = [
            lambda: self._search(_nothing, ending=self._is_failing_step),
            lambda: self._search(_nothing, ending=self._is_failing_action),
            lambda: self._search(_step_counts, ending=self._is_failing_action, only=set(self._best.steps)),
            lambda: self._search(_nothing),
            lambda: self._search(_last_step, ending=self._is_failing_action),
            lambda: self._search(_action_counts, ending=self._is_failing_action),
        ]
        for search in searches:
            while not self.result.is_shortest and self._within(1 / 3, partial(self._try_each, search())):
                self._within(1 / 3, self._edit)
        self._within(1, self._prove)
        self._allowed = self._remaining = max(self._remaining, 100 * len(self._best.steps))
        self._within(1, partial(self._repeat, self._simpler_arguments))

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

    def _repeat(self, edits: Callable[[], Iterable[Run]]) -> None:
        while self._try_each(edits()):
            pass

    def _edit(self) -> None:
        before = None
        while self._best is not before:
            before = self._best
            self._delete_steps()
            for edits in (self._shortcuts, self._deleted_pairs, self._simpler_arguments):
                self._repeat(edits)

    def _is_failing_step(self, step: Step) -> bool:
        return step is self._best.steps[-1]

    def _is_failing_action(self, step: Step) -> bool:
        return step.action == self._best.steps[-1].action

    def _enabled_part(self, steps: Sequence[Step]) -> Run:
        """Return `steps` without those that are not enabled where they would be taken."""
        self._spend(len(steps) // 4)  # cheaper than playing
        states, kept = self._best.candidates[0], []
        for step in steps:
            if targets := self._player.targets(states, step):
                states = targets
                kept.append(step)
        return tuple(kept)

    def _delete_steps(self) -> None:
        """Try the most direct path to the failing step, and then delete ever smaller blocks, as in delta debugging."""
        self._try_each(self._shortcuts_from(0, states_max=self._allowed // 8, is_only_to_last=True))
        size = len(self._best.steps) // 2
        while size:
            start = 1
            while start < len(steps := self._best.steps) - 1:
                end = min(start + size, len(steps) - 1)
                if not self._try(self._enabled_part(steps[:start] + steps[end:])):
                    start += size
            size //= 2

    def _deleted_pairs(self) -> Iterator[Run]:
        steps = self._best.steps
        for first in range(1, len(steps) - 2):
            for second in range(first + 1, len(steps) - 1):
                yield self._enabled_part(steps[:first] + steps[first + 1 : second] + steps[second + 1 :])

    def _shortcuts(self) -> Iterator[Run]:
        for start in range(len(self._best.steps) - 1):
            yield from self._shortcuts_from(start, states_max=SHORTCUT_STATES_MAX)

    def _shortcuts_from(self, start: int, *, states_max: int, is_only_to_last: bool = False) -> Iterator[Run]:
        """Yield the behavior with the steps from `start` to a later state replaced by fewer, the shortest first."""
        steps, candidates = self._best.steps, self._best.candidates
        paths: dict[Hashable, tuple[Hashable, Step | None, int]] = {candidates[start][0]: (None, None, 0)}
        frontier = list(paths)
        for state in frontier:
            distance = paths[state][2] + 1
            if start + distance >= len(steps) - 1 or len(paths) > states_max:
                break
            if is_only_to_last and candidates[-1][0] in paths:
                break
            self._spend(1)
            for step, targets in self._moves(state).items():
                for target in targets:
                    if target not in paths:
                        paths[target] = (state, step, distance)
                        frontier.append(target)
        ends = [
            (paths[state][2] - (end - start), end, state)
            for end in range(len(steps) - 1 if is_only_to_last else start + 1, len(steps))
            for state in candidates[end]
            if state in paths and paths[state][2] < end - start
        ]
        for _, end, state in sorted(ends, key=lambda each: each[:2]):
            shortcut, (previous, last, _) = [], paths[state]
            while last is not None:
                shortcut.append(last)
                previous, last, _ = paths[previous]
            yield (*steps[:start], *reversed(shortcut), *steps[end:])

    def _simpler_arguments(self) -> Iterator[Run]:
        """Yield the behavior with earlier arguments in one step, in all equal steps, or swapped in the later ones."""
        steps, candidates = self._best.steps, self._best.candidates
        for index, step in enumerate(steps):
            same_action = [
                each for each in self._player.graph.common_steps(candidates[index]) if each.action == step.action
            ]
            earlier = same_action[: same_action.index(step)] if step in same_action else []
            for other in earlier[:SIMPLER_STEPS_MAX]:
                rest = steps[index + 1 :]
                for later in (
                    self._swapped(rest, step, other),
                    [other if each is step else each for each in rest],
                    rest,
                ):
                    run = self._enabled_part([*steps[:index], other, *later])
                    yield run

    def _swapped(self, steps: Sequence[Step], one: Step, other: Step) -> list[Step]:
        """Return `steps` with the values exchanged in which the arguments of `one` and `other` differ."""
        pairs = [(name, value, other.arguments.get(name, value)) for name, value in one.arguments.items()]

        def swap(name: str, value: object) -> object:
            for each, old, new in pairs:
                if each == name and value in (old, new):
                    return new if value == old else old
            return value

        step_of = self._player.graph.step_with
        return [
            step_of(step.action, {name: swap(name, each) for name, each in step.arguments.items()}) for step in steps
        ]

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
                for step in dict.fromkeys(step for state in states for step in self._moves(state)):
                    following.append((self._player.targets(states, step), (*path, step)))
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
