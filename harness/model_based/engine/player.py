"""Plays one behavior against the implementation, and compares the states after the start and after each step.

A step may lead to several states of the specification, and the variables that the implementation reports may not tell
them apart. The player therefore follows the *candidates*: all states that are consistent with the reports so far.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeAlias

from ....histories.errors import UsageError
from ..drivers.implementation import Implementation, StepFailed
from ..values.comparison import differences
from ..values.parts import Parts
from .graph import ROOT, Graph, States, Step, hashable, unique

Chooser: TypeAlias = Callable[[States], Step | None]
"""Is given the candidates before each step, and returns the step to take, or None to end the behavior."""


@dataclass(frozen=True, slots=True)
class Failure:
    """A step that the specification does not allow.

    Attributes:
        kind: `mismatch`, or the kind of a `StepFailed`.
        reason: The reason of a `StepFailed`.
        reported: The variables that the implementation reported, for a mismatch.
    """

    kind: str
    reason: str = ""
    reported: Mapping[str, Any] = field(default_factory=dict)


@dataclass(slots=True)
class Played:
    """A behavior as it was played.

    Attributes:
        steps: The start, and then each step. If there is a failure, the last one failed.
        candidates: The candidates before each of `steps`, and after the last unless it failed.
        reported: The names of the variables reported after each step that did not fail.
        failure: How the last step failed, or None.
        is_inconclusive: Whether a further step failed that a recorded source does not know in every candidate.
    """

    steps: list[Step] = field(default_factory=list)
    candidates: list[States] = field(default_factory=lambda: [(ROOT,)])
    reported: list[tuple[str, ...]] = field(default_factory=list)
    failure: Failure | None = None
    is_inconclusive: bool = False


class Player:
    """Plays behaviors of a graph against an implementation.

    Attributes:
        graph: The specification.
        before_step: Is called before every step, and may raise an exception to stop.
        optional: The parts of variables that the implementation need not report.
        has_seen_change: Whether a report has differed from the state before its step.
    """

    def __init__(
        self, graph: Graph, implementation: Implementation, before_step: Callable[[], None], optional: Parts = ()
    ) -> None:
        self.optional = optional
        self.has_seen_change = False
        self.graph = graph
        self.before_step = before_step
        self._implementation = implementation
        self._is_recorded = bool(graph.source.recorded)

    def play(self, choose: Chooser, played: Played | None = None) -> Played:
        """Play the steps that `choose` returns until one fails or is not enabled in every candidate.

        Args:
            choose: Chooses the steps.
            played: An empty result to fill, which keeps the steps so far if `before_step` raises an exception.
        """
        played = played or Played()
        graph, states = self.graph, played.candidates[0]
        while (step := choose(states)) is not None:
            targets = self.targets(states, step)
            is_certain = len(states) == 1 or self._is_enabled_in_all(states, step)
            if not targets or not (is_certain or self._is_recorded):
                break
            self.before_step()
            outcome = take(self._implementation, step.action, step.arguments, is_start=not played.steps)
            if not isinstance(outcome, Failure):
                if played.steps and not self.has_seen_change:
                    self.has_seen_change = self._shows_change(states, outcome)
                states = tuple(
                    [each for each in targets if not differences(graph.variables(each), outcome, self.optional)]
                )
                if states:
                    played.steps.append(step)
                    played.candidates.append(states)
                    played.reported.append(tuple(outcome))
                    continue
                outcome = Failure("mismatch", reported=outcome)
            if is_certain:
                played.steps.append(step)
                played.failure = outcome
            played.is_inconclusive = not is_certain
            break
        return played

    def play_steps(self, steps: Iterable[Step]) -> Played:
        """Play the given steps, as far as they are enabled."""
        remaining = iter(steps)
        return self.play(lambda _: next(remaining, None))

    def play_afresh(self, steps: Iterable[Step]) -> Played:
        """Play the given steps after closing the implementation, so that a driver's process is a new one."""
        self._implementation.close()
        return self.play_steps(steps)

    def targets(self, states: States, step: Step) -> States:
        """Return the states to which `step` may lead from any of `states`."""
        if len(states) == 1:
            return self.graph.moves(states[0]).get(step, ())
        return unique(target for state in states for target in self.graph.moves(state).get(step, ()))

    def _shows_change(self, before: States, reported: Mapping[str, Any]) -> bool:
        try:
            return any(differences(self.graph.variables(each), reported, self.optional) for each in before)
        except UsageError:  # the report has a form that only the next state allows
            return True

    def _is_enabled_in_all(self, states: States, step: Step) -> bool:
        graph = self.graph
        others = [state for state in states if step not in graph.moves(state)]
        if not others or not self._is_recorded:
            return not others
        # Recorded behaviors may each have their own copy of a state.
        known = {hashable(graph.variables(state)) for state in states if step in graph.moves(state)}
        return all(hashable(graph.variables(state)) in known for state in others)


def take(
    implementation: Implementation, action: str, arguments: Mapping[str, Any], *, is_start: bool
) -> Mapping[str, Any] | Failure:
    """Start the implementation or take a step, and return the variables that it reports, or its failure."""
    try:
        return implementation.start(arguments) if is_start else implementation.step(action, arguments)
    except StepFailed as error:
        return Failure(error.kind, error.reason)
