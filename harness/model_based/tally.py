"""Counts what the played behaviors have covered, and turns the counts into evidence and coverage entries."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Hashable, Iterator
from typing import Any

from ...histories.coverage import CoverageEntry
from .graph import ROOT, EnumeratedGraph, Graph, States, Step
from .player import Played


def counted(number: int, noun: str) -> str:
    """Format a count, as in `1 step` or `1,200 steps`."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


class VariableTally:
    """How often each variable of the specification was reported."""

    def __init__(self) -> None:
        self._reports: Counter[tuple[tuple[str, ...], tuple[str, ...]]] = Counter()

    def add(self, expected: tuple[str, ...], reported: tuple[str, ...]) -> None:
        """Count a comparison, given the names of the variables on both sides."""
        self._reports[expected, reported] += 1

    def vacuous_reason(self) -> str:
        """Return why no report could have been wrong, or "" if one could."""
        if any(not set(expected).isdisjoint(reported) for expected, reported in self._reports):
            return ""
        names = ", ".join(dict.fromkeys(name for expected, _ in self._reports for name in expected))
        return f"no variable was compared; make the driver report at least one{names and f' of {names}'}"

    def entries(self, ignore: Collection[str]) -> Iterator[CoverageEntry]:
        """Yield an entry for each variable. One that was not always reported is unchecked, unless it is in `ignore`."""
        due: Counter[str] = Counter()
        given: Counter[str] = Counter()
        for (expected, reported), times in self._reports.items():
            due.update(dict.fromkeys(expected, times))
            given.update({name: times for name in expected if name in reported})
        for name, times in due.items():
            if given[name] == times:
                yield CoverageEntry(kind="variable", name=name, treatment="checked", count=times)
                continue
            reason = f"in only {given[name]:,} of {times:,} reports" if given[name] else "never reported"
            if name in ignore:
                yield CoverageEntry(kind="variable", name=name, treatment="accepted", reason=reason)
            else:
                remedy = f"report it from the driver, or pass --ignore {name}"
                yield CoverageEntry(kind="variable", name=name, treatment="unchecked", reason=reason, remedy=remedy)


class Tally:
    """What the behaviors so far have covered. A state or transition counts only if it was certainly reached or taken.

    Attributes:
        behaviors: The number of behaviors played.
        steps: The number of steps played, without the starts.
        variables: The variables that were compared.
    """

    def __init__(self, graph: Graph) -> None:
        self.behaviors = self.steps = 0
        self.variables = VariableTally()
        self._graph = graph
        self._actions: Counter[str] = Counter()
        self._names: dict[Hashable, tuple[str, ...]] = {}
        self._played: dict[Hashable, set[Step]] = {}  # by each state that may have been reached
        self._states: set[Hashable] = set()
        self._transitions = 0
        self._taken: dict[Hashable, set[Any]] = {}  # a step with one target stands for its transition
        self._enabled: set[str] = set()
        self._enabled_steps = 0
        self._inconclusive = 0

    @property
    def transitions(self) -> int:
        """The number of distinct transitions taken."""
        return self._transitions

    def add(self, played: Played) -> None:
        """Count a behavior."""
        if not played.steps and not played.is_inconclusive:
            return
        self.behaviors += 1
        self.steps += max(len(played.steps) - 1, 0)
        self._inconclusive += played.is_inconclusive
        self._actions.update(step.action for step in played.steps[1:])
        candidates, moves = self._in_hindsight(played), self._graph.moves
        for step, before, after, reported in zip(played.steps, candidates, candidates[1:], played.reported, strict=False):
            for state in after:
                if state not in self._played:
                    self._add_state(state)
            self.variables.add(self._names[after[0]], reported)
            if len(after) == 1:
                self._states.add(after[0])
            if before[0] is ROOT:
                continue
            for state in before:
                self._played[state].add(step)
            if len(before) == len(after) == 1:
                taken = self._taken[before[0]]
                transition = step if len(moves(before[0])[step]) == 1 else (step, after[0])
                self._transitions += transition not in taken
                taken.add(transition)

    def _add_state(self, state: Hashable) -> None:
        moves = self._graph.moves(state)
        self._played[state], self._taken[state] = set(), set()
        self._names[state] = tuple(self._graph.variables(state))
        self._enabled.update(step.action for step in moves)
        self._enabled_steps += len(moves)

    def _in_hindsight(self, played: Played) -> list[States]:
        """Return the candidates of a behavior, without those that its later reports have ruled out."""
        candidates = list(played.candidates)
        for index in reversed(range(len(candidates) - 1)):
            if len(candidates[index]) > 1:
                step, after = played.steps[index], set(candidates[index + 1])
                candidates[index] = tuple(
                    state for state in candidates[index] if not after.isdisjoint(self._graph.moves(state).get(step, ()))
                )
        return candidates

    def evidence(self, size: tuple[int, int] | None) -> dict[str, Any]:
        """Return the counts as JSON. `size` has the total numbers of states and transitions, if they are known."""
        states, transitions = size or (None, None)
        return {
            "behaviors": self.behaviors,
            "steps": self.steps,
            "states": len(self._states),
            "states_total": states,
            "transitions": self._transitions,
            "transitions_total": transitions,
            "played": {action: self._actions[action] for action in self._graph.source.actions},
        }

    @property
    def unplayed_steps(self) -> int:
        """The number of steps that were enabled in a state that may have been reached, and were not played there."""
        return self._enabled_steps - sum(map(len, self._played.values()))

    def entries(self) -> Iterator[CoverageEntry]:
        """Yield an entry for each action, and one for the steps whose failure was inconclusive."""
        is_closed = not self.unplayed_steps and (self._graph.size is not None or self._has_every_start())
        possible = self._possible_actions()
        for name in self._graph.source.actions:
            if self._actions[name]:
                yield CoverageEntry(kind="action", name=name, treatment="checked", count=self._actions[name])
            elif name not in self._enabled and is_closed and not self._graph.source.recorded:
                where = "in a state that the implementation reached" if name in possible else "within the bounds"
                yield CoverageEntry(kind="action", name=name, treatment="ignored", reason=f"never enabled {where}")
            else:
                reason, remedy = "never played", "play more or longer behaviors"
                yield CoverageEntry(kind="action", name=name, treatment="unchecked", reason=reason, remedy=remedy)
        if self._inconclusive:
            yield CoverageEntry(
                kind="step",
                name="inconclusive",
                treatment="unchecked",
                count=self._inconclusive,
                reason="it failed, but the implementation may have been in a state in which no behavior records it",
                remedy="report more variables from the driver",
            )

    def _has_every_start(self) -> bool:
        return all(any(each in self._played for each in targets) for targets in self._graph.moves(ROOT).values())

    def _possible_actions(self) -> set[str]:
        """Return the actions that are enabled in some known state, if any action is missing from the reached ones."""
        if isinstance(self._graph, EnumeratedGraph) and not self._enabled.issuperset(self._graph.source.actions):
            return {step.action for moves in self._graph.all_moves() for step in moves}
        return self._enabled
