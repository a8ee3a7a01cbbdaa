"""Finds the method of a Python driver for an action, and binds the action's arguments to its parameters by name."""

from __future__ import annotations

import inspect
import keyword
import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from inspect import Parameter
from typing import Any

from ....histories.errors import UsageError
from ....usercode.ownership import display_path
from ....usercode.signatures import signature_of
from .copies import private_copy

__all__ = ["Binding", "bind", "find_method", "spellings"]


def spellings(name: str) -> list[str]:
    """Return the Python names that stand for `name`, the preferred one last: `RMPrepare` may be `rm_prepare`."""
    short = re.sub(r"\W", "_", name.rpartition("::")[2])
    snake = re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", short).lower()
    return [name, short, f"{snake}_" if keyword.iskeyword(snake) or snake == "state" else snake]


def find_method(driver: Any, action: str, actions: Collection[str]) -> str | None:
    """Return the name of the driver's own method for `action`, or None. `actions` are all of the specification."""
    for name in (f"{action}_", *spellings(action)):
        is_taken = name == "state" or (name != action and name in actions)
        if not is_taken and callable(method := getattr(driver, name, None)):
            is_generic = name == "step" and [each.name for each in _parameters(method)[:1]] == ["action"]
            return None if is_generic else name
    return None


@dataclass(frozen=True)
class Binding:
    """Which arguments of a step a function takes: the `positional` ones in order, and the others by parameter name."""

    positional: tuple[str, ...]
    named: Mapping[str, str]

    def call(self, function: Callable[..., Any], arguments: Mapping[str, Any], *first: Any) -> Any:
        """Call `function` with copies of its arguments."""
        positional = [private_copy(arguments[name]) for name in self.positional]
        named = {parameter: private_copy(arguments[name]) for parameter, name in self.named.items()}
        return function(*first, *positional, **named)


def bind(
    function: Callable[..., Any], names: Collection[str], subject: str, *, takes_all: bool, is_generic: bool = False
) -> Binding:
    """Match the names of arguments with the parameters of `function`.

    Args:
        function: A bound method, or what creates the driver.
        names: The names of the arguments.
        subject: What has the arguments, such as `the action deposit`.
        takes_all: Whether it is a mistake if the function has no parameter for an argument.
        is_generic: Whether the first parameter receives the name of the action.

    Raises:
        UsageError: The parameters do not fit.
    """
    parameters = _parameters(function)
    given = f"{subject} has {'the arguments ' + ', '.join(names) if names else 'no arguments'}"
    if is_generic:
        first = parameters[0] if parameters else None
        if first is None or first.kind in {Parameter.KEYWORD_ONLY, Parameter.VAR_KEYWORD}:
            raise _mismatch(function, "must be declared as step(self, action, **arguments)")
        if first.name in names and first.kind is Parameter.POSITIONAL_OR_KEYWORD:
            raise _mismatch(function, f"must be declared as step(self, action, /, **arguments), because {given}")
        parameters = parameters[1:]
    by_spelling = {spelling: name for name in names for spelling in spellings(name)} | {name: name for name in names}
    if list(names) == [f"arg{number}" for number in range(1, len(names) + 1)]:  # only their order is known
        ordered = [each.name for each in parameters if each.kind in {each.POSITIONAL_ONLY, each.POSITIONAL_OR_KEYWORD}]
        if by_spelling.keys().isdisjoint(ordered):
            by_spelling |= dict(zip(ordered, names, strict=False))
    positional, named = [], {}
    for parameter in parameters:
        if parameter.kind in {Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD}:
            continue
        name = by_spelling.get(parameter.name)
        if name is None and parameter.default is Parameter.empty:
            advice = "use **arguments" if is_generic else "arguments are passed by name"
            if not names and not is_generic:
                advice = "if a trace or graph lacks them, pass --labels or --arguments-variable"
            raise _mismatch(function, f"needs {parameter.name!r}, but {given}; {advice}")
        if name is not None and parameter.kind is Parameter.POSITIONAL_ONLY:
            positional.append(name)
        elif name is not None:
            named[parameter.name] = name
    rest = [name for name in names if name not in positional and name not in named.values()]
    if any(parameter.kind is Parameter.VAR_KEYWORD for parameter in parameters):
        named |= {name: name for name in rest}
    elif rest and takes_all:
        raise _mismatch(function, f"has no parameter {rest[0]!r}, but {given}; add it, or **_ to ignore it")
    return Binding(tuple(positional), named)


def _parameters(function: Callable[..., Any]) -> list[Parameter]:
    try:
        return list(signature_of(function).parameters.values())
    except TypeError, ValueError:  # some functions of extension modules have no signature
        return [Parameter("arguments", Parameter.VAR_KEYWORD)]


def _mismatch(function: Callable[..., Any], problem: str) -> UsageError:
    code = getattr(inspect.unwrap(function.__init__ if isinstance(function, type) else function), "__code__", None)  # type: ignore[misc]  # only its location is used
    is_in_file = code is not None and not code.co_filename.startswith("<")
    location = f"{display_path(code.co_filename)}:{code.co_firstlineno}: " if code and is_in_file else ""
    return UsageError(f"{location}{getattr(function, '__qualname__', 'the driver')} {problem}")
