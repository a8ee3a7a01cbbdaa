"""The search for a fair run that violates a liveness property.

A state is *pending* if a run can reach it with an obligation that is still open. For `eventually` and `eventually_once`,
an obligation is open until the goal holds, so a counterexample is a fair cycle of pending states. For
`eventually_always` it never closes, and a counterexample is a fair cycle of pending states in one of which the goal is
false.

As in TLC, a step that leaves the bounds counts as enabled, but no cycle takes it. The absence of a counterexample
therefore says nothing about runs that leave the bounds with an open obligation. `GoalSearch.escape` finds such a run.

Precondition: the whole state graph fits in memory.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator
from functools import cached_property
from inspect import unwrap
from itertools import chain
from typing import Any

from ...specs.protocols.properties import always
from ...specs.protocols.rules import Goal, Rules
from .fair_cycles import FairCycles
from .graph import Exit, Graph
from .lasso import Lasso
from .paths import Path, path_to, reachable, shortest_path
from .returns import truth_problem
from .run import Behavior
from .slips import PASSED_ON, format_raised, location_of, rule_error


def find_lasso(rules: Rules, graph: Graph, goal: Goal) -> Lasso | None:
    """Return a fair run that violates the liveness property `goal`, or None if there is none within the bounds."""
    return GoalSearch(FairCycles(rules, graph), goal).lasso()


class GoalSearch:
    """The analysis of one liveness property.

    Attributes:
        unsatisfied: The states in which the goal is false.
        triggered: The states that start an obligation, in order. It may be met in the same state.
        pending: The states that a run can reach with an open obligation.

    Raises:
        UsageError: The goal or its trigger raises an exception or returns no truth value.
    """

    def __init__(self, cycles: FairCycles, goal: Goal) -> None:
        self._cycles, self._graph, self._goal = cycles, cycles.graph, goal
        self._all = range(len(self._graph.states))
        self.unsatisfied = {each for each in self._all if not self._holds(each)}
        self.triggered = list(self._graph.initial if goal.kind == "eventually_once" else self._all)
        if goal.after is not always:
            name = f"the trigger {goal.trigger or 'after'} of the liveness property {goal.name}"
            self.triggered = [each for each in self.triggered if self._evaluate(name, goal.after, each)]
        self._open: Container[int] = self._all if goal.kind == "eventually_always" else self.unsatisfied
        self._sources = [each for each in self.triggered if each in self._open]
        self.pending = reachable(self._graph, self._sources, self._open)

    def lasso(self) -> Lasso | None:
        """Return a fair run within the bounds that violates the property, or None."""
        if self.pending.isdisjoint(self.unsatisfied):
            return None
        component_of = {
            state: members for members in self._cycles.components(self.pending) for state in members & self.unsatisfied
        }
        if not component_of:
            return None
        path = self._pending_path(component_of.__contains__)
        back_to = len(path.labels)
        path.extend(self._cycles.cycle(path.end, component_of[path.end]))
        return Lasso(path.to_behavior(self._graph), back_to)

    def escape(self) -> Behavior | None:
        """Return a run whose last step leaves the bounds while the outcome of the property is open, or None."""
        exits = {each.source: each for each in reversed(list(self._escapes()))}
        if not exits:
            return None
        if self.pending.isdisjoint(exits):
            return self._run_to(next(reversed(exits.values())))
        path = self._pending_path(exits.__contains__)
        last = exits[path.end]
        return path.to_behavior(self._graph).then(self._graph.steps[last.label], last.state)

    def _escapes(self) -> Iterator[Exit]:
        goal = self._goal
        must_recur = goal.kind == "eventually" and unwrap(goal.after) is always
        for each in self._graph.exits:
            if each.source in self.pending:
                if (goal.kind == "eventually_always" and each.source in self._unsettled) or not self._holds(each):
                    yield each
            elif must_recur and each.source not in self._can_stay and not self._holds(each):
                yield each

    @cached_property
    def _unsettled(self) -> set[int]:
        """The pending states in which the goal is false, or can have become false again after it was true."""
        satisfied = self.pending - self.unsatisfied
        lapses = {after for each in satisfied for after, _ in self._graph.successors(each) if after in self.unsatisfied}
        return self.unsatisfied | reachable(self._graph, lapses, self._all)

    @cached_property
    def _can_stay(self) -> set[int]:
        """The states from which some fair run stays within the bounds."""
        predecessors: list[list[int]] = [[] for _ in self._all]
        for state in self._all:
            for successor, _ in self._graph.successors(state):
                predecessors[successor].append(state)
        waiting = list(chain.from_iterable(self._cycles.components(self._all)))
        reached = set(waiting)
        while waiting:
            new = set(predecessors[waiting.pop()]) - reached
            reached |= new
            waiting += new
        return reached

    def _pending_path(self, is_end: Callable[[int], bool]) -> Path:
        """Return a short path from an initial state that reaches a state satisfying `is_end` with an open obligation."""
        suffix = shortest_path(self._graph, self._sources, self._open, is_end)
        path = path_to(self._graph, suffix.states[0])
        path.extend(suffix)
        return path

    def _holds(self, where: int | Exit) -> bool:
        return self._evaluate(f"the liveness property {self._goal.name}", self._goal.holds, where)

    def _evaluate(self, name: str, rule: Callable[[Any], Any], where: int | Exit) -> bool:
        """Evaluate a user's predicate in the state with this index, or in the state after this exit."""
        state = self._graph.states[where] if isinstance(where, int) else where.state
        try:
            result = rule(state)
        except PASSED_ON:
            raise
        except (Exception, SystemExit) as error:
            location = location_of(rule, error)
            raise rule_error(name, format_raised(error), self._run_to(where), location=location) from error
        if type(result) is not bool and (problem := truth_problem(result, state, rule, is_invariant=False)):
            raise rule_error(name, problem, self._run_to(where), location=location_of(rule))
        return bool(result)

    def _run_to(self, where: int | Exit) -> Behavior:
        if isinstance(where, int):
            return path_to(self._graph, where).to_behavior(self._graph)
        return self._run_to(where.source).then(self._graph.steps[where.label], where.state)
