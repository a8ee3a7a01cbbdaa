"""What a protocol says, found out once, so that its steps can be taken quickly."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property, lru_cache, partial
from itertools import product
from types import MethodType
from typing import Any, NamedTuple, TypeVar

from ...histories.errors import UsageError, no_such
from .protocol import MARK, ActionMark, EventuallyMark, Fairness, InvariantMark
from .values import in_order, told

M = TypeVar("M")


class SpecStep(NamedTuple):
    """An action, with what was chosen for it."""

    action: str
    chosen: tuple[Any, ...] = ()

    def __str__(self) -> str:
        return f"{self.action}({', '.join(map(told, self.chosen))})"


def step(action: str, *chosen: Any) -> SpecStep:
    """The step that an action takes with these choices."""
    return SpecStep(action, chosen)


@dataclass(frozen=True, kw_only=True)
class Action:
    """What can happen.

    Attributes:
        name: of the method.
        rule: a function of a state and of what is chosen; it answers the next state, or None.
        domains: what there is to choose from, for each parameter: a collection, or a function of the state that makes one.
        fairness: how often it may be possible without being done.
    """

    name: str
    rule: Callable[..., Any]
    domains: tuple[Any, ...] = ()
    fairness: Fairness = ""

    @cached_property
    def fixed(self) -> Sequence[Any] | None:
        """All choices, where they are the same in every state; those for one parameter stand without a tuple."""
        return None if any(map(callable, self.domains)) else self.choices(None)

    def choices(self, state: Any) -> Sequence[Any]:
        """What can be chosen in this state, in an order that is the same in every process."""
        found = [in_order(domain(state)) if callable(domain) else domain for domain in self.domains]
        return tuple(found[0] if len(found) == 1 else product(*found))

    def with_choice(self, chosen: Any) -> SpecStep:
        """The step for one of its choices."""
        return SpecStep(self.name, (chosen,) if len(self.domains) == 1 else chosen)


@dataclass(frozen=True, kw_only=True)
class Goal:
    """What must come true: `holds` whenever `after` does, then or later."""

    name: str
    after: Callable[[Any], bool]
    holds: Callable[[Any], bool]


@dataclass(frozen=True, kw_only=True)
class Rules:
    """What a protocol says.

    Attributes:
        initial: the state before anything happened.
        actions: in the order in which they are defined.
        invariants: by name: a function of a state.
        goals: what must come true again and again.
        within: whether a state is within the bounds; None: there are none.
        unnamed: all that a state says but the names of equals; None: the protocol has no such method.
        abstraction: a simpler protocol that this one refines; None: it names none.
        view: the state of the abstraction that belongs to a state.
    """

    initial: Any
    actions: tuple[Action, ...]
    invariants: Mapping[str, Callable[[Any], bool]]
    goals: tuple[Goal, ...] = ()
    within: Callable[[Any], bool] | None = None
    unnamed: Callable[[Any], Any] | None = None
    abstraction: Rules | None = None
    view: Callable[[Any], Any] | None = None

    def successors(self, state: Any) -> Iterator[tuple[int, Any, Any]]:
        """Every step that is possible here: the number of its action, what was chosen, and the next state."""
        for number, (rule, size, fixed, choices) in enumerate(self._moves):
            for chosen in choices(state) if fixed is None else fixed:
                if size == 1:  # a call is quickest where its arguments are spelt out
                    after = rule(state, chosen)
                elif size == 0:
                    after = rule(state)
                elif size == 2:
                    after = rule(state, chosen[0], chosen[1])
                else:
                    after = rule(state, *chosen)
                if after is not None:
                    yield number, chosen, after

    @cached_property
    def _moves(self) -> list[tuple[Callable[..., Any], int, Sequence[Any] | None, Callable[[Any], Sequence[Any]]]]:
        return [(action.rule, len(action.domains), action.fixed, action.choices) for action in self.actions]

    def steps(self, state: Any) -> Iterator[tuple[SpecStep, Any]]:
        """Every step that is possible here, with the next state."""
        for number, chosen, after in self.successors(state):
            yield self.actions[number].with_choice(chosen), after


def rules_of(protocol: Any) -> Rules:
    """What a protocol says.

    Raises:
        UsageError: it is none, an action chooses from something that it does not have, or nothing is within its bounds.
    """
    name = type(protocol).__name__
    if not callable(getattr(protocol, "initial", None)):
        raise UsageError(f"{name} is no protocol: it has no method 'initial', which answers the first state")
    actions = _marked(protocol, ActionMark)
    if not actions:
        raise UsageError(f"{name} has no action; mark what can happen with @action")
    initial, within = protocol.initial(), getattr(protocol, "within", None)
    if within is not None and not within(initial):
        raise UsageError(f"the first state of {name} is beyond its bounds: 'within' says no to it")
    return Rules(
        initial=initial,
        actions=tuple(_action(protocol, each, mark) for each, mark in actions.items()),
        invariants={each: getattr(protocol, each) for each in _marked(protocol, InvariantMark)},
        goals=tuple(_goal(protocol, each, mark) for each, mark in _marked(protocol, EventuallyMark).items()),
        within=within,
        unnamed=getattr(protocol, "unnamed", None),
        abstraction=rules_of(protocol.abstraction) if hasattr(protocol, "abstraction") else None,
        view=getattr(protocol, "view", None),
    )


def _marked(protocol: Any, kind: type[M]) -> dict[str, M]:
    """The methods that have such a mark, by name, with it; one that takes the place of another keeps its mark."""
    return _marked_in(type(protocol), kind)  # type: ignore[arg-type]  # classes can be hashed


@lru_cache(maxsize=1 << 8)
def _marked_in(protocol: type, kind: type[M]) -> dict[str, M]:
    """The same of its class: a log may have thousands of runs, each with a protocol of its own."""
    found: dict[str, M] = {}
    for part in reversed(protocol.__mro__):
        for name, member in vars(part).items():
            mark = getattr(member, "__dict__", {}).get(MARK)
            if isinstance(mark, kind):
                found[name] = mark
    return found


def _action(protocol: Any, name: str, mark: ActionMark) -> Action:
    rule = getattr(protocol, name)
    where = f"{type(protocol).__name__}.{name}"
    own = 2 if isinstance(rule, MethodType) else 1  # itself, if it is a method, and the state
    wanted = _parameters_of(getattr(rule, "__func__", rule)) - own
    if wanted != len(mark.choices):
        raise UsageError(f"{where} takes {wanted} parameters after the state, and @action names {len(mark.choices)}")
    domains = tuple(_domain(protocol, each, where) for each in mark.choices)
    return Action(name=name, rule=rule, domains=domains, fairness=mark.fairness)


@lru_cache(maxsize=1 << 10)
def _parameters_of(rule: Callable[..., Any]) -> int:
    return len(inspect.signature(rule).parameters)


def _domain(protocol: Any, name: str | type, where: str) -> Any:
    if isinstance(name, type):
        return partial(_messages, name)
    if not hasattr(protocol, name):
        known = [each for each in dir(protocol) if not each.startswith("_")]
        raise no_such("choice", name, known, of=where)
    found = getattr(protocol, name)
    return found if callable(found) else tuple(found)


def _messages(kind: type, state: Any) -> list[Any]:
    return [message for message in state.messages if isinstance(message, kind)]


def _goal(protocol: Any, name: str, mark: EventuallyMark) -> Goal:
    if mark.after and not callable(getattr(protocol, mark.after, None)):
        raise UsageError(f"{type(protocol).__name__}.{name} is to come after {mark.after!r}, which is no method of it")
    after = getattr(protocol, mark.after) if mark.after else _always
    return Goal(name=name, after=after, holds=getattr(protocol, name))


def _always(_state: Any) -> bool:
    return True
