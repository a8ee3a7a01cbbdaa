"""The methods of a protocol and the domains of their parameters, with an error for each common mistake."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from enum import EnumType
from functools import lru_cache, partial
from pathlib import Path
from typing import Any, NamedTuple

from ...histories.errors import UsageError, no_such
from ...usercode.signatures import signature_of
from .marks import Mark, function_of
from .values import in_order


class _Shape(NamedTuple):
    """A function's parameter names, the least and most positional arguments, and "generator", "async" or ""."""

    names: tuple[str, ...]
    least: int
    most: float
    flavor: str


@lru_cache(maxsize=1 << 10)
def _shape_of_function(function: Callable[..., Any], *, is_bound: bool) -> _Shape:
    parameters = list(signature_of(function).parameters.values())
    positional = [each for each in parameters if each.kind <= each.POSITIONAL_OR_KEYWORD]
    is_variadic = any(each.kind is each.VAR_POSITIONAL for each in parameters)
    least = sum(each.default is each.empty for each in positional) - is_bound
    is_async = inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
    return _Shape(
        tuple(each.name for each in parameters[is_bound:]),
        least,
        float("inf") if is_variadic else len(positional) - is_bound,
        "async" if is_async else "generator" if inspect.isgeneratorfunction(function) else "",
    )


def _shape(method: Callable[..., Any]) -> _Shape:
    try:
        return _shape_of_function(function_of(method), is_bound=inspect.ismethod(method))
    except TypeError, ValueError:  # an unhashable callable, or a built-in one without a signature
        return _Shape((), 0, float("inf"), "")


def accepts(method: Callable[..., Any], count: int) -> bool:
    """Return whether `method` can be called with `count` positional arguments."""
    shape = _shape(method)
    return shape.least <= count <= shape.most


def parameter_names(method: Callable[..., Any]) -> tuple[str, ...]:
    """Return the names of the parameters after the state."""
    return _shape(method).names[1:]


def action_method(protocol: Any, name: str, mark: Mark) -> Callable[..., Any]:
    """Return the method of an action. Raise `UsageError` unless it has a domain for each parameter."""
    method = rule_method(protocol, name, mark)
    shape = _shape(method)
    if len(mark.choices) + 1 < shape.most < float("inf"):  # a parameter with a default would never vary
        raise _count_error(protocol, name, mark)
    return method


def rule_method(protocol: Any, name: str, mark: Mark) -> Callable[..., Any]:
    """Return a marked method. Raise `UsageError` unless it is a plain function of a state and the mark's choices."""
    where = f"{type(protocol).__name__}.{name}"
    method: Callable[..., Any] = getattr(protocol, name)
    if not callable(method):
        raise UsageError(
            f"{where} is marked with @{mark.decorator}, but an attribute of the same name hides it; rename one of them"
        )
    flavor = _shape(method).flavor
    if flavor == "async":
        raise UsageError(f"{where} is async, but a rule must be a plain function; remove 'async'")
    if flavor == "generator":
        advice = (
            "return one next state, and make each choice a parameter" if mark.decorator == "action" else "return a bool"
        )
        raise UsageError(f"{where} uses 'yield', but a rule must be a plain function; {advice}")
    if not accepts(method, 1 + len(mark.choices)):
        raise _count_error(protocol, name, mark)
    return method


def _count_error(protocol: Any, name: str, mark: Mark) -> UsageError:
    where, names = f"{type(protocol).__name__}.{name}", _shape(getattr(protocol, name)).names
    if not names:
        return UsageError(f"{where} must take 'self' and the state: def {name}(self, state)")
    count = len(names) - 1
    return UsageError(
        f"{where} takes {count} parameter{'s' * (count != 1)} after the state, and @{mark.decorator} names "
        f"{len(mark.choices)}; name one domain for each parameter"
    )


def optional_method(protocol: Any, name: str) -> Callable[[Any], Any] | None:
    """Return the protocol's state predicate `name`, or None. Raise `UsageError` if it is something else."""
    method: Callable[[Any], Any] | None = getattr(protocol, name, None)
    if method is not None and not is_predicate(method, 1):
        raise UsageError(
            f"{type(protocol).__name__}.{name} must be a plain method that returns a bool: def {name}(self, state)"
        )
    return method


def is_predicate(method: Any, count: int) -> bool:
    """Return whether `method` is a plain function that can be called with `count` arguments."""
    return callable(method) and accepts(method, count) and not _shape(method).flavor


def domains_of(protocol: Any, name: str, mark: Mark) -> tuple[Any, ...]:
    """Return the domain of each parameter of a rule: a tuple, or a function that computes a collection from the state."""
    where = f"{type(protocol).__name__}.{name}"
    return tuple(_domain(protocol, each, where) for each in mark.choices)


def _domain(protocol: Any, name: str | type, where: str) -> Any:
    if isinstance(name, type):
        return partial(_messages, name)
    if not hasattr(protocol, name):
        if name in ("weak", "strong"):
            raise UsageError(f'{where} has no domain {name!r}; for fairness, write fair="{name}"')
        attributes = [each for each in dir(protocol) if not each.startswith("_")]
        raise no_such("choice", name, attributes, of=where)
    domain, subject = getattr(protocol, name), f"the domain {name!r} of {where}"
    if callable(domain) and not isinstance(domain, EnumType):
        if not accepts(domain, 1):
            raise UsageError(f"{subject} must be a collection, or a method of the state: def {name}(self, state)")
        return domain
    if isinstance(domain, str) and (_is_word(domain) or _lacks_comma(type(protocol), domain)):  # type: ignore[arg-type]
        raise _string_error(domain, subject)
    if isinstance(domain, Iterator) and domain is getattr(protocol, name):  # a property may return a new one each time
        raise UsageError(f"{subject} is an iterator, which is empty after its first use; wrap it in tuple(...)")
    if not isinstance(domain, Iterable) and not hasattr(domain, "__getitem__"):
        advice = f"use range({domain})" if type(domain) is int else "use a tuple, range or set"
        raise UsageError(f"{subject} is {domain!r}, not a collection; {advice}")
    return tuple(in_order(domain) if isinstance(domain, set | frozenset) else domain)


def ordered_choices(domain: Callable[[Any], Any], state: Any) -> Sequence[Any]:
    """Return the values of a domain that depends on the state, in an order that is the same in every process."""
    values = domain(state)
    if type(values) is str and _is_word(values):
        raise _string_error(values, f"the domain {getattr(domain, '__name__', '')!r}")
    return in_order(values)


def _is_word(domain: str) -> bool:
    """Return whether a string is evidently one value, such as "bob" or "n1", and not an alphabet such as "rw"."""
    is_mixed = len(domain) > 1 and re.search(r"[\s,]|[^\W\d][-_]?\d", domain) is not None
    return is_mixed or len(set(domain)) < len(domain)


@lru_cache(maxsize=1 << 8)
def _lacks_comma(protocol: type, domain: str) -> bool:
    """Return whether the protocol's module assigns `("alice")`, which is a string and not a tuple."""
    try:
        source = Path(inspect.getfile(protocol)).read_text(encoding="utf-8")
    except OSError, TypeError, ValueError:
        return False
    return len(domain) > 1 and re.search(rf"""=\s*\(\s*["']{re.escape(domain)}["']\s*\)""", source) is not None


def _string_error(domain: str, subject: str) -> UsageError:
    return UsageError(
        f"{subject} is the string {domain!r}; write ({domain!r},) for one value, or tuple({domain!r}) for its characters"
    )


def _messages(kind: type, state: Any) -> list[Any]:
    try:
        messages = state.messages
    except AttributeError:
        raise UsageError(
            f"the domain {kind.__name__} selects the instances of that class in state.messages, but the state has no "
            "'messages'; for other values, name an attribute or method of the protocol"
        ) from None
    return [message for message in messages if isinstance(message, kind)]
