"""A state graph that another tool has computed, as the protocol of a trace mapping.

An action of a protocol has one result, but a graph may have several edges with the same label. So each step that a
mapping yields is first resolved to the edges that it can stand for.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import Any, Final

from ...histories.errors import UsageError, no_such
from ...specs.protocols.rules import Action, Rules, SpecStep
from ...specs.protocols.values import format_value
from .fields import agrees

ANY_ACTION: Final = "*"

LISTED_STEPS_MAX: Final = 6


class GraphState(Mapping[str, Any]):
    """The variables of one node of a graph, and the first invariant that the run to it has violated, or "".

    There is one such object for each pair. Remembering the invariant reveals a violation between two events.
    """

    def __init__(self, node: Hashable, variables: Mapping[str, Any], violated: str) -> None:
        self.node, self._variables, self.violated = node, variables, violated

    def __getitem__(self, name: str) -> Any:
        return self._variables[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._variables)

    def __len__(self) -> int:
        return len(self._variables)

    __eq__, __hash__ = object.__eq__, object.__hash__


class Edge:
    """The only parameter of a resolved step. It has no target if the graph has no such step."""

    def __init__(self, arguments: tuple[Any, ...], target: GraphState | None = None) -> None:
        self.arguments, self.target = arguments, target

    def __repr__(self) -> str:
        return ", ".join(map(format_value, self.arguments))


class StateGraph:
    """A graph with the `initial` nodes, and functions that return a node's variables and its edges.

    An edge is given as its action, its arguments and the node that it leads to. An edge whose action is one of the
    `unnamed` ones may belong to any action. `violations` maps each node that violates an invariant to its name.

    Attributes:
        rules: The graph as a protocol whose steps are resolved.
        has_reached_end: Whether a step was sought in a state without edges.
        with_arguments: For each action that has arguments in the graph, whether a step has given one.
        unlabeled: The actions whose name or arguments were not compared, because an edge lacks them.
    """

    def __init__(
        self,
        name: str,
        initial: Sequence[Hashable],
        actions: Sequence[str],
        variables: Callable[[Any], Mapping[str, Any]],
        edges: Callable[[Any], Iterable[tuple[str, tuple[Any, ...], Hashable]]],
        unnamed: Collection[str] = (),
        violations: Mapping[Any, str] | None = None,
    ) -> None:
        violations = violations or {}

        @cache
        def state_of(node: Hashable, violated: str) -> GraphState:
            return GraphState(node, variables(node), violated)

        def enter(node: Hashable, violated: str = "") -> GraphState:
            return state_of(node, violated or violations.get(node, ""))

        @cache
        def steps_from(state: GraphState) -> list[SpecStep]:
            return [
                SpecStep(action, (Edge(chosen, enter(node, state.violated)),))
                for action, chosen, node in edges(state.node)
            ]

        def edges_from(state: GraphState) -> list[Edge]:
            return [each.chosen[0] for each in steps_from(state)]

        self._name, self._actions, self._steps_from = name, actions, steps_from
        self._unnamed = set(unnamed).intersection(actions)
        first, *others = map(enter, initial)
        self.rules = Rules(
            initial=first,
            other_initial=tuple(others),
            actions=tuple(Action(name=each, rule=_follow, domains=(edges_from,)) for each in actions),
            invariants={name: _invariant(name) for name in dict.fromkeys(violations.values())},
        )
        self.has_reached_end = False
        self.with_arguments: dict[str, bool] = {}
        self.unlabeled: dict[str, None] = {}

    def attach_to(self, mapping: Any) -> None:
        """Make the graph the protocol of a mapping, even of a frozen one, or raise `UsageError`."""
        try:
            (setattr if isinstance(mapping, type) else object.__setattr__)(mapping, "protocol", self)
        except (AttributeError, TypeError) as error:
            problem = f"the protocol of the mapping {type(mapping).__name__} cannot be replaced by {self._name}"
            raise UsageError(f"{problem}; use an ordinary class, without a property of that name") from error

    def resolve(self, state: GraphState, steps: tuple[SpecStep, ...]) -> Iterator[tuple[SpecStep, ...]]:
        """Yield the paths from `state` that `steps` can stand for. One that breaks off ends in an edge without a target.

        Raises:
            UsageError: No edge of the graph has one of the actions, or it has another number of arguments.
        """
        if not steps:
            yield ()
            return
        wanted, offered = steps[0], self._steps_from(state)
        if wanted.action != ANY_ACTION and wanted.action not in self._actions:
            problem = no_such("action", str(wanted.action), self._actions, of=f"the graph of {self._name}")
            raise UsageError(
                f"{problem}; TLC omits an action that is never enabled, and may label an edge with an enclosing or an "
                "inner operator, which --labels can correct"
            )
        self.has_reached_end |= not offered
        found = [each for each in offered if self._fits(wanted, each)]
        if not found and wanted.action != ANY_ACTION:
            yield (SpecStep(wanted.action, (Edge(wanted.chosen),)),)
        for each in found:
            for rest in self.resolve(each.chosen[0].target, steps[1:]):
                yield (each, *rest)

    def obstacle(self, state: GraphState) -> str:
        """Return what to say about a step that is not enabled in `state`."""
        enabled = list(dict.fromkeys(map(str, self._steps_from(state))))
        more = f" and {len(enabled) - LISTED_STEPS_MAX:,} more" * (len(enabled) > LISTED_STEPS_MAX)
        return f"the state allows {'only ' * bool(enabled)}{', '.join(enabled[:LISTED_STEPS_MAX]) or 'no step'}{more}"

    def _fits(self, wanted: SpecStep, offered: SpecStep) -> bool:
        """Return whether an edge has the action and the arguments of a step, in which None stands for any value."""
        arguments = offered.chosen[0].arguments
        if wanted.action not in {ANY_ACTION, offered.action}:
            if offered.action in self._unnamed:
                self.unlabeled[offered.action] = None
            return offered.action in self._unnamed
        has_arguments = any(each is not None for each in wanted.chosen)
        if arguments and wanted.action != ANY_ACTION:
            self.with_arguments[wanted.action] = self.with_arguments.get(wanted.action) or has_arguments
        if not has_arguments:
            return True
        if not arguments:
            self.unlabeled[offered.action] = None
            return True
        if len(arguments) != len(wanted.chosen):
            if wanted.action == ANY_ACTION:
                return False
            raise UsageError(f"the mapping gave {wanted}, but {self._name} has steps such as {offered}")
        return all(each is None or agrees(each, value) for each, value in zip(wanted.chosen, arguments, strict=True))


def _invariant(name: str) -> Callable[[GraphState], bool]:
    return lambda state: state.violated != name


def _follow(_state: GraphState, edge: Edge) -> GraphState | None:
    return edge.target
