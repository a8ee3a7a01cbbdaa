"""Small changes to a failing behavior that make it shorter or simpler, and keep it a behavior of the specification."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from random import Random
from typing import Final, TypeAlias

from .graph import ROOT, States, Step
from .player import Played, Player

SHORTCUT_STATES_MAX: Final = 500
"""The number of states that the search for shortcuts from one state may visit."""

ALTERNATIVES_MAX: Final = 16
"""The number of other steps that are tried in the place of a step."""

Run: TypeAlias = tuple[Step, ...]


class Edits:
    """Generates the edits of a behavior. Its first step is the start, and its last one fails."""

    def __init__(self, player: Player, spend: Callable[[int], None]) -> None:
        """Prepare the edits. `spend` is told the cost of their work in steps, and may raise an exception to stop it."""
        self._player, self._graph, self._spend = player, player.graph, spend

    def enabled_part(self, steps: Sequence[Step]) -> Run:
        """Return `steps` without those that are not enabled where they would be taken."""
        self._spend(1 + len(steps) // 8)
        states: States = (ROOT,)
        kept = []
        for step in steps:
            if targets := self._player.targets(states, step):
                states = targets
                kept.append(step)
        return tuple(kept)

    def deleted_pairs(self, played: Played) -> Iterator[Run]:
        """Yield the behavior without two of its steps, such as an action and its inverse."""
        steps = played.steps
        for first in range(1, len(steps) - 2):
            for second in range(first + 1, len(steps) - 1):
                yield self.enabled_part(steps[:first] + steps[first + 1 : second] + steps[second + 1 :])

    def replacements(self, played: Played) -> Iterator[Run]:
        """Yield the behavior without one step, and with another replaced by a different one or moved into the gap."""
        steps = played.steps
        for deleted in reversed(range(1, len(steps))):
            rest = steps[:deleted] + steps[deleted + 1 :]
            states: States = (ROOT,)
            for index, step in enumerate(rest):
                for other in self._graph.common_steps(states)[:ALTERNATIVES_MAX]:
                    yield self.enabled_part([*rest[:index], other, *rest[index + 1 :]])
                if index:
                    others = rest[:index] + rest[index + 1 :]
                    yield self.enabled_part([*others[:deleted], step, *others[deleted:]])
                states = self._player.targets(states, step) or states

    def mutation(self, played: Played, rng: Random) -> Run:
        """Return the behavior after a random change: steps are moved, deleted or inserted, or arguments exchanged."""

        def below(limit: int) -> int:
            return int(rng.random() * limit)

        steps, index = list(played.steps), below(len(played.steps))
        enabled = self._graph.common_steps(played.candidates[index]) or [steps[index]]
        other, block = enabled[below(len(enabled))], slice(index, index + 1 + below(3))
        match below(6) if index else 5:
            case 0 | 1:
                moved, steps[block] = steps[block], []
                position = 1 + below(len(steps))
                steps[position:position] = moved
            case 2:
                del steps[block]
            case 3:
                steps.insert(index, other)
            case 4:
                steps[index] = other
            case _:
                choices = [each for each in enabled if each.action == steps[index].action] or [steps[index]]
                other = choices[below(len(choices))]
                steps[index:] = [other, *self._swapped(steps[index + 1 :], steps[index], other)]
        return self.enabled_part(steps)

    def shortcuts(self, played: Played) -> Iterator[Run]:
        """Yield the behavior with the steps between two of its states replaced by fewer."""
        for start in range(len(played.steps) - 1):
            yield from self._shortcuts(played, start, range(start + 1, len(played.steps)), SHORTCUT_STATES_MAX)

    def direct_paths(self, played: Played, states_max: int) -> Iterator[Run]:
        """Yield a shortest path to the failing step, if a search of `states_max` states finds a shorter one."""
        return self._shortcuts(played, 0, [len(played.steps) - 1], states_max)

    def _shortcuts(self, played: Played, start: int, ends: Sequence[int], states_max: int) -> Iterator[Run]:
        """Yield the behavior with a shortcut from `start` to one of `ends`, the shortest first."""
        steps, candidates = played.steps, played.candidates
        paths: dict[Hashable, tuple[Hashable, Step | None, int]] = {candidates[start][0]: (None, None, 0)}
        frontier = list(paths)
        for state in frontier:
            distance = paths[state][2] + 1
            if start + distance >= len(steps) - 1 or len(paths) > states_max:
                break
            if len(ends) == 1 and candidates[ends[0]][0] in paths:
                break
            self._spend(1)
            for step, targets in self._graph.moves(state).items():
                for target in targets:
                    if target not in paths:
                        paths[target] = (state, step, distance)
                        frontier.append(target)
        found = [
            (paths[state][2] - (end - start), end, state)
            for end in ends
            for state in candidates[end]
            if state in paths and paths[state][2] < end - start
        ]
        for _, end, state in sorted(found, key=lambda each: each[:2]):
            shortcut, (previous, last, _) = [], paths[state]
            while last is not None:
                shortcut.append(last)
                previous, last, _ = paths[previous]
            yield (*steps[:start], *reversed(shortcut), *steps[end:])

    def simpler_arguments(self, played: Played) -> Iterator[Run]:
        """Yield the behavior with earlier arguments in one step, alone or with the same change in the later ones."""
        steps = played.steps
        for index, step in enumerate(steps):
            choices = [
                each for each in self._graph.common_steps(played.candidates[index]) if each.action == step.action
            ]
            rest = steps[index + 1 :]
            for other in choices[: min(choices.index(step), ALTERNATIVES_MAX)] if step in choices else ():
                replaced = [other if each is step else each for each in rest]
                for later in (self._swapped(rest, step, other), replaced, rest):
                    yield self.enabled_part([*steps[:index], other, *later])

    def _swapped(self, steps: Sequence[Step], one: Step, other: Step) -> list[Step]:
        """Return `steps` with the values exchanged in which the arguments of `one` and `other` differ."""
        pairs = {name: (value, other.arguments.get(name, value)) for name, value in one.arguments.items()}

        def swap(name: str, value: object) -> object:
            pair = pairs.get(name, ())
            return pair[1 - pair.index(value)] if pair and value in pair else value

        return [
            self._graph.step_with(step.action, {name: swap(name, each) for name, each in step.arguments.items()})
            for step in steps
        ]
