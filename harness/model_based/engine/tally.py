"""Counts what the played behaviors have covered, and turns the counts into evidence and coverage entries."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterator
from dataclasses import dataclass, field
from typing import Any

from ....histories.coverage import CoverageEntry
from ..values.parts import split_name
from .graph import ROOT, Graph, States, Step
from .player import Played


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
        for name in ignore:
            if name not in due and len(split_name(name)) > 1:
                reason = "compared only where it is reported"
                yield CoverageEntry(kind="variable", name=name, treatment="accepted", reason=reason)


@dataclass(slots=True)
class _Reached:
    """A state that the implementation may have been in.

    Attributes:
        variables: The names of its variables.
        enabled: The number of its steps.
        taken: Its transitions that were taken, as pairs of a step and a target.
    """

    variables: tuple[str, ...]
    enabled: int
    taken: set[tuple[Step, Hashable]] = field(default_factory=set)
    is_certain: bool = False


class Tally:
    """What the behaviors so far have covered. A state or transition counts only if it was certainly reached or taken.

    Attributes:
        behaviors: The number of behaviors played.
        steps: The number of steps played, without the starts.
        transitions: The number of distinct transitions taken.
        variables: The variables that were compared.
    """

    def __init__(self, graph: Graph) -> None:
        self.behaviors = self.steps = self.transitions = 0
        self.variables = VariableTally()
        self._graph = graph
        self._actions: Counter[str] = Counter()
        self._reached: dict[Hashable, _Reached] = {}
        self._played: defaultdict[Hashable, set[Step]] = defaultdict(set)  # by each state that was a candidate
        self._identified: set[Hashable] = set()  # the states that were at some time the only candidate
        self._enabled: set[str] = set()
        self._inconclusive = 0

    def add(self, played: Played) -> None:
        """Count a behavior."""
        if not played.steps and not played.is_inconclusive:
            return
        self.behaviors += 1
        self.steps += max(len(played.steps) - 1, 0)
        self._inconclusive += played.is_inconclusive
        self._actions.update(step.action for step in played.steps[1:])
        for step, states in zip(played.steps[1:], played.candidates[1:], strict=False):
            for state in states:
                self._played[state].add(step)
        self._identified.update(states[0] for states in played.candidates if len(states) == 1)
        candidates, previous = self._in_hindsight(played), None
        for step, after, reported in zip(played.steps, candidates[1:], played.reported, strict=False):
            first, *others = map(self._reach, after)
            self.variables.add(first.variables, reported)
            first.is_certain |= not others
            if previous and not others and (step, after[0]) not in previous.taken:
                previous.taken.add((step, after[0]))
                self.transitions += 1
            previous = None if others else first

    def _reach(self, state: Hashable) -> _Reached:
        reached = self._reached.get(state)
        if reached is None:
            moves = self._graph.moves(state)
            reached = self._reached[state] = _Reached(tuple(self._graph.variables(state)), len(moves))
            self._enabled.update(step.action for step in moves)
        return reached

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
            "states": sum(each.is_certain for each in self._reached.values()),
            "states_total": states,
            "transitions": self.transitions,
            "transitions_total": transitions,
            "played": {action: self._actions[action] for action in self._graph.source.actions},
        }

    def unplayed_steps(self) -> tuple[int, int]:
        """Return how many steps of the reached states were not played: in identified states, and in the others."""
        counts = [0, 0]
        for state, reached in self._reached.items():
            counts[state not in self._identified] += max(reached.enabled - len(self._played[state]), 0)
        return counts[0], counts[1]

    def entries(self, *, is_covered: bool) -> Iterator[CoverageEntry]:
        """Yield an entry for each action, and one for the steps whose failure was inconclusive.

        Args:
            is_covered: Whether a cover was played to its end, so that more behaviors would enable no other action.
        """
        is_closed = is_covered or (not any(self.unplayed_steps()) and self._has_every_start())
        for name in self._graph.source.actions:
            if self._actions[name]:
                yield CoverageEntry(kind="action", name=name, treatment="checked", count=self._actions[name])
            elif name not in self._enabled and is_closed and not self._graph.source.recorded:
                reason = "never played, because it is not enabled in any state that was reached"
                yield CoverageEntry(kind="action", name=name, treatment="ignored", reason=reason)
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
        return all(any(each in self._reached for each in targets) for targets in self._graph.moves(ROOT).values())
