"""The compiled form of a protocol, which is extracted once so that steps can be computed quickly."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property, lru_cache, partial
from itertools import product
from types import MethodType
from typing import Any, NamedTuple, TypeVar

from ...histories.errors import UsageError, no_such
from ..renamed import member_name
from .protocol import MARK, ActionMark, EventuallyMark, Fairness, InvariantMark
from .values import format_value, in_order

M = TypeVar("M")


class SpecStep(NamedTuple):
    """A step of a protocol: the name of an action, and its parameters."""

    action: str
    chosen: tuple[Any, ...] = ()

    def __str__(self) -> str:
        return f"{self.action}({', '.join(map(format_value, self.chosen))})"


def step(action: str, *chosen: Any) -> SpecStep:
    """Return the step that takes `action` with the parameters `chosen`."""
    return SpecStep(action, chosen)


@dataclass(frozen=True, kw_only=True)
class Action:
    """An action of a protocol.

    Attributes:
        name: The name of the method.
        rule: A function of a state and the parameters that returns the next state, or None if the step is not enabled.
        domains: The domain of each parameter: a collection, or a function that computes one from the state.
        fairness: "weak", "strong", or "" for none.
    """

    name: str
    rule: Callable[..., Any]
    domains: tuple[Any, ...] = ()
    fairness: Fairness = ""

    @cached_property
    def fixed(self) -> Sequence[Any] | None:
        """All choices if they do not depend on the state, otherwise None. A single parameter is not wrapped in a tuple."""
        return None if any(map(callable, self.domains)) else self.choices(None)

    def choices(self, state: Any) -> Sequence[Any]:
        """Return the choices of parameters in `state`, in an order that is the same in every process."""
        domains = [in_order(domain(state)) if callable(domain) else domain for domain in self.domains]
        return tuple(domains[0] if len(domains) == 1 else product(*domains))

    def with_choice(self, chosen: Any) -> SpecStep:
        return SpecStep(self.name, (chosen,) if len(self.domains) == 1 else chosen)


@dataclass(frozen=True, kw_only=True)
class Goal:
    """A liveness property: whenever `after` is true, `holds` is true then or later."""

    name: str
    after: Callable[[Any], bool]
    holds: Callable[[Any], bool]


@dataclass(frozen=True, kw_only=True)
class Rules:
    """The compiled form of a protocol, as `rules_of` returns it.

    Attributes:
        initial: The first initial state.
        other_initial: The further initial states.
        actions: The actions, in definition order.
        invariants: The state predicates that must always hold, by name.
        goals: The liveness properties.
        within: The state constraint, or None. States for which it is false are not expanded.
        unnamed: The protocol's `canonical` method, for symmetry reduction, or None.
        abstraction: The protocol that this one refines, or None.
        view: The refinement mapping to states of the abstraction, or None.
        is_final: The protocol's `is_final` method, which is true of states in which a run may end, or None.
    """

    initial: Any
    other_initial: tuple[Any, ...] = ()
    actions: tuple[Action, ...]
    invariants: Mapping[str, Callable[[Any], bool]]
    goals: tuple[Goal, ...] = ()
    within: Callable[[Any], bool] | None = None
    unnamed: Callable[[Any], Any] | None = None
    abstraction: Rules | None = None
    view: Callable[[Any], Any] | None = None
    is_final: Callable[[Any], bool] | None = None

    @property
    def initial_states(self) -> tuple[Any, ...]:
        """All initial states."""
        return (self.initial, *self.other_initial)

    def successors(self, state: Any) -> Iterator[tuple[int, Any, Any]]:
        """Yield the action index, the parameters and the next state of every step that is enabled in `state`."""
        for index, (rule, arity, fixed, choices) in enumerate(self._dispatch_table):
            for chosen in choices(state) if fixed is None else fixed:
                if arity == 1:  # calls are fastest without argument unpacking
                    successor = rule(state, chosen)
                elif arity == 0:
                    successor = rule(state)
                elif arity == 2:
                    successor = rule(state, chosen[0], chosen[1])
                else:
                    successor = rule(state, *chosen)
                if successor is not None:
                    yield index, chosen, successor

    @cached_property
    def _dispatch_table(
        self,
    ) -> list[tuple[Callable[..., Any], int, Sequence[Any] | None, Callable[[Any], Sequence[Any]]]]:
        return [(action.rule, len(action.domains), action.fixed, action.choices) for action in self.actions]

    def steps(self, state: Any) -> Iterator[tuple[SpecStep, Any]]:
        """Yield every step that is enabled in `state`, with the next state."""
        for index, chosen, successor in self.successors(state):
            yield self.actions[index].with_choice(chosen), successor


def rules_of(protocol: Any) -> Rules:
    """Compile a protocol instance to `Rules`.

    Raises:
        UsageError: The object is not a protocol, an action names an unknown domain, or the initial state violates the
            state constraint.
    """
    name = type(protocol).__name__
    several = getattr(protocol, "initial_states", None)
    if not callable(several or getattr(protocol, "initial", None)):
        raise UsageError(f"{name} is not a protocol: it needs a method 'initial' that returns the initial state")
    actions = _marks_of(protocol, ActionMark)
    if not actions:
        raise UsageError(f"{name} has no action; mark at least one method with @action")
    initial, *other_initial = in_order(set(several())) if several else [protocol.initial()]
    within = getattr(protocol, "within", None)
    if within is not None and not within(initial):
        raise UsageError(f"the initial state of {name} violates its state constraint: 'within' returns false")
    return Rules(
        initial=initial,
        other_initial=tuple(other_initial),
        actions=tuple(_action(protocol, each, mark) for each, mark in actions.items()),
        invariants={each: getattr(protocol, each) for each in _marks_of(protocol, InvariantMark)},
        goals=tuple(_goal(protocol, each, mark) for each, mark in _marks_of(protocol, EventuallyMark).items()),
        within=within,
        unnamed=canonical_of(protocol),
        abstraction=rules_of(protocol.abstraction) if hasattr(protocol, "abstraction") else None,
        view=getattr(protocol, "view", None),
        is_final=getattr(protocol, "is_final", None),
    )


def canonical_of(protocol: Any) -> Callable[[Any], Any] | None:
    """Return the protocol's `canonical` method, which it may define under the former name `unnamed`, or None."""
    return getattr(protocol, member_name(protocol, "canonical", "unnamed"), None)


def _marks_of(protocol: Any, kind: type[M]) -> dict[str, M]:
    """Return the marks of this kind by method name. An overriding method inherits the mark."""
    return _marks_of_class(type(protocol), kind)  # type: ignore[arg-type]  # classes can be hashed


@lru_cache(maxsize=1 << 8)
def _marks_of_class(protocol: type, kind: type[M]) -> dict[str, M]:
    """Cache the marks per class, because a log may have thousands of runs, each with its own protocol instance."""
    marks: dict[str, M] = {}
    for base in reversed(protocol.__mro__):
        for name, member in vars(base).items():
            mark = getattr(member, "__dict__", {}).get(MARK)
            if isinstance(mark, kind):
                marks[name] = mark
    return marks


def _action(protocol: Any, name: str, mark: ActionMark) -> Action:
    rule = getattr(protocol, name)
    where = f"{type(protocol).__name__}.{name}"
    implicit = 2 if isinstance(rule, MethodType) else 1  # `self`, if it is a method, and the state
    count = _parameter_count(getattr(rule, "__func__", rule)) - implicit
    if count != len(mark.choices):
        raise UsageError(f"{where} takes {count} parameters after the state, and @action names {len(mark.choices)}")
    domains = tuple(_domain(protocol, each, where) for each in mark.choices)
    return Action(name=name, rule=rule, domains=domains, fairness=mark.fairness)


@lru_cache(maxsize=1 << 10)
def _parameter_count(rule: Callable[..., Any]) -> int:
    return len(inspect.signature(rule).parameters)


def _domain(protocol: Any, name: str | type, where: str) -> Any:
    if isinstance(name, type):
        return partial(_messages, name)
    if not hasattr(protocol, name):
        attributes = [each for each in dir(protocol) if not each.startswith("_")]
        raise no_such("choice", name, attributes, of=where)
    domain = getattr(protocol, name)
    return domain if callable(domain) else tuple(domain)


def _messages(kind: type, state: Any) -> list[Any]:
    return [message for message in state.messages if isinstance(message, kind)]


def _goal(protocol: Any, name: str, mark: EventuallyMark) -> Goal:
    if mark.after and not callable(getattr(protocol, mark.after, None)):
        raise UsageError(
            f"{type(protocol).__name__}.{name} has after={mark.after!r}, which is not a method of the protocol"
        )
    after = getattr(protocol, mark.after) if mark.after else _always
    return Goal(name=name, after=after, holds=getattr(protocol, name))


def _always(_state: Any) -> bool:
    return True
