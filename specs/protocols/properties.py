"""The invariants and liveness properties of a protocol. A property with parameters becomes one for each choice."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import update_wrapper
from itertools import product
from typing import Any, TypeAlias

from ...histories.errors import UsageError
from .marks import GoalKind, Mark
from .methods import domains_of, is_predicate, ordered_choices, parameter_names, rule_method
from .values import format_value

Predicate: TypeAlias = Callable[[Any], bool]


def always(_state: Any) -> bool:
    """Return True. This is the trigger of a liveness property that has none."""
    return True


@dataclass(frozen=True, kw_only=True)
class Goal:
    """A liveness property.

    Attributes:
        name: The name of the method, followed by the choice of parameters if it has any.
        after: The trigger. Each state that satisfies it starts an obligation.
        holds: The predicate that must become true.
        kind: `eventually` if `holds` must be true at or after each triggering state, `eventually_always` if it must
            also stay true from some point on, and `eventually_once` if only the initial states start an obligation.
        trigger: The name of the trigger, or "" if there is none.
        empty_domain: The name of a domain without values, which leaves nothing to check, or "".
    """

    name: str
    after: Predicate
    holds: Predicate
    kind: GoalKind = "eventually"
    trigger: str = ""
    empty_domain: str = ""

    @property
    def formula(self) -> str:
        """The property in the notation of TLA+."""
        if self.kind == "eventually_once":
            return f"<>{self.name}"
        if self.kind == "eventually_always":
            return f"{self.trigger} ~> []{self.name}" if self.trigger else f"<>[]{self.name}"
        return f"{self.trigger} ~> {self.name}" if self.trigger else f"[]<>{self.name}"


def invariants_of(protocol: Any, marks: Mapping[str, Mark]) -> dict[str, Predicate]:
    """Return the invariants by name."""
    invariants: dict[str, Predicate] = {}
    for name, mark in marks.items():
        if mark.decorator != "invariant":
            continue
        rule, domains = rule_method(protocol, name, mark), domains_of(protocol, name, mark)
        if any(map(callable, domains)):
            invariants[name] = _for_all(name, rule, domains)
        else:
            invariants |= {name + suffix: _bind(name, rule, chosen) for suffix, chosen in _choices(domains)}
    return invariants


def empty_invariants(protocol: Any, marks: Mapping[str, Mark]) -> dict[str, str]:
    """Return the name of an empty domain for each invariant that has one, and therefore checks nothing."""
    return {
        name: str(choice)
        for name, mark in marks.items()
        if mark.decorator == "invariant"
        for choice, domain in zip(mark.choices, domains_of(protocol, name, mark), strict=True)
        if domain == ()
    }


def final_states_of(protocol: Any, marks: Mapping[str, Mark]) -> Predicate | None:
    """Return the method that is marked with `final_states`, or None."""
    names = [name for name, mark in marks.items() if mark.decorator == "final_states"]
    if len(names) > 1 or any(marks[name].choices for name in names):
        raise UsageError(
            f"{type(protocol).__name__} has @final_states on {' and '.join(names)}; mark one method, which takes only "
            "the state"
        )
    return rule_method(protocol, names[0], marks[names[0]]) if names else None


def goals_of(protocol: Any, marks: Mapping[str, Mark]) -> tuple[Goal, ...]:
    """Return the liveness properties."""
    return tuple(goal for name, mark in marks.items() for goal in _goals(protocol, name, mark))


def _goals(protocol: Any, name: str, mark: Mark) -> Iterator[Goal]:
    kind = mark.decorator
    if kind == "action" or kind == "invariant" or kind == "final_states":  # noqa: PLR1714  # narrows the type
        return
    where = f"{type(protocol).__name__}.{name}"
    rule, domains = rule_method(protocol, name, mark), domains_of(protocol, name, mark)
    trigger = getattr(protocol, mark.after, None) if mark.after else always
    if not callable(trigger):
        raise UsageError(f"{where} has after={mark.after!r}, which is not a method of the protocol")
    shares_parameters = is_predicate(trigger, 1 + len(domains))
    if not shares_parameters and not is_predicate(trigger, 1):
        raise UsageError(
            f"{where} has after={mark.after!r}, which must be a plain method with the same parameters as {name}"
        )
    for choice, domain in zip(mark.choices, domains, strict=True):
        if callable(domain):
            raise UsageError(
                f"the domain {getattr(choice, '__name__', choice)!r} of {where} depends on the state, but a liveness "
                "property needs a fixed collection; range over all possible values, and select them with after="
            )
    if () in domains:
        empty = str(mark.choices[domains.index(())])
        holds = update_wrapper(lambda _state: True, rule)
        yield Goal(name=name, after=always, holds=holds, kind=kind, trigger=mark.after, empty_domain=empty)
    for suffix, chosen in _choices(domains):
        yield Goal(
            name=name + suffix,
            after=_bind(mark.after, trigger, chosen) if shares_parameters else trigger,
            holds=_bind(name, rule, chosen),
            kind=kind,
            trigger=mark.after + suffix if shares_parameters else mark.after,
        )


def _choices(domains: Sequence[Sequence[Any]]) -> Iterator[tuple[str, tuple[Any, ...]]]:
    """Yield each choice of parameters with a distinct suffix for the name of the property, such as `(0, a)`."""
    used = set[str]()
    for chosen in product(*domains):
        suffix = f"({', '.join(map(format_value, chosen))})" if chosen else ""
        while suffix in used:  # different values may read alike
            suffix += "'"
        used.add(suffix)
        yield suffix, chosen


def _bind(name: str, rule: Callable[..., bool], chosen: tuple[Any, ...]) -> Predicate:
    """Return `rule` as a predicate of the state alone, with a docstring that names the choice."""
    if not chosen:
        return rule

    def holds(state: Any) -> bool:
        return rule(state, *chosen)

    update_wrapper(holds, rule).__doc__ = _describe(name, rule, chosen)
    return holds


def _for_all(name: str, rule: Callable[..., bool], domains: Sequence[Any]) -> Predicate:
    """Return the conjunction of `rule` over domains that depend on the state.

    The choices are not known in advance, so the docstring names the one for which the rule last failed. A result that
    is not a truth value is passed on, for the checker to report.
    """

    def holds(state: Any) -> bool:
        conjunction = True
        for chosen in product(*(ordered_choices(each, state) if callable(each) else each for each in domains)):
            result = rule(state, *chosen)
            if not result:
                holds.__doc__ = _describe(name, rule, chosen)
                return result
            if result is not True:
                conjunction = result
        return conjunction

    update_wrapper(holds, rule).__doc__ = inspect.getdoc(rule)
    return holds


def _describe(name: str, rule: Callable[..., bool], chosen: tuple[Any, ...]) -> str:
    """Return the first line of the rule's docstring with the choice, as in `It is served (process=1)`."""
    summary = (inspect.getdoc(rule) or name).partition("\n")[0].removesuffix(".")
    names = parameter_names(rule)
    values = [format_value(each) for each in chosen]
    choice = map("=".join, zip(names, values, strict=False)) if len(names) >= len(values) else values
    return f"{summary} ({', '.join(choice)})."
