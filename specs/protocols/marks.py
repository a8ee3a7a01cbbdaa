"""The marks that decorators put on the methods of a protocol, and the checks that none of them is lost.

Python discards a method silently if a later one has the same name or if a decorator hides it. A lost rule would make a
verdict meaningless, so each decorator also records its function in the body of the class, and `marks_of` compares that
record with the finished class.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Hashable, Iterator, MutableMapping
from functools import lru_cache
from types import FunctionType
from typing import Any, Final, Literal, NamedTuple, TypeAlias

from ...histories.errors import UsageError
from .source import check_source

Fairness: TypeAlias = Literal["", "weak", "strong"]
GoalKind: TypeAlias = Literal["eventually", "eventually_once", "eventually_always"]
Per: TypeAlias = tuple[str, ...] | Callable[[Any], Hashable]

MARK: Final = "upheld"
"""The attribute in which a decorator stores its mark on a function."""

FAIRNESS: Final = "__upheld_fairness__"
"""The attribute in which the fairness decorators store their marks on a function or class."""

_MARKED: Final = "__upheld_marked__"
"""The attribute of a class that lists the functions that were marked in its body."""

_DECORATORS: Final = frozenset(
    {"action", "invariant", "eventually", "final_states", "eventually_once", "eventually_always"}
)


class Mark(NamedTuple):
    """The mark of an action or property.

    Attributes:
        decorator: The name of the decorator.
        choices: The domain of each parameter after the state.
        fairness: The fairness of each choice of an action.
        after: The name of the trigger of a liveness property, or "".
    """

    decorator: Literal["action", "invariant", "final_states"] | GoalKind
    choices: tuple[str | type, ...] = ()
    fairness: Fairness = ""
    after: str = ""


class FairnessMark(NamedTuple):
    """The mark of `weak_fairness` or `strong_fairness`. No `actions` stands for all of them."""

    kind: Fairness
    actions: tuple[str, ...]
    per: Per


class Marks(NamedTuple):
    """The marks of a protocol class: its rules by method name in definition order, and its fairness conditions."""

    rules: dict[str, Mark]
    fairness: tuple[FairnessMark, ...]


def function_of(member: Any) -> Any:
    """Return the function of a static, class or bound method. Return any other value as it is."""
    return member.__func__ if isinstance(member, staticmethod | classmethod) or inspect.ismethod(member) else member


def put_mark(rule: Any, mark: Mark) -> None:
    """Mark `rule`, and record it in the class body that is being executed, if any."""
    function = function_of(rule)
    if not callable(function) or isinstance(function, type) or not hasattr(function, "__dict__"):
        raise UsageError(f"@{mark.decorator} marks a method, but is applied to a {type(rule).__name__}")
    earlier = vars(function).get(MARK, mark)
    if earlier != mark:
        raise UsageError(
            f"{function.__qualname__} has both @{mark.decorator} and @{earlier.decorator}; write one method for each"
        )
    vars(function)[MARK] = mark
    if (body := _class_body()) is not None:
        body[_MARKED] = (*body.get(_MARKED, ()), function)


def is_already_defined(rule: Any) -> bool:
    """Return whether the class body that is being executed has finished defining `rule`, so it is not being decorated."""
    return (_class_body() or {}).get(getattr(rule, "__name__", "")) is rule


def _class_body() -> MutableMapping[str, Any] | None:
    """Return the namespace of the code that applies a decorator, if that code is the body of a class."""
    frame = inspect.currentframe()
    while frame is not None and frame.f_globals.get("__name__") in (__name__, f"{__package__}.protocol"):
        frame = frame.f_back
    if frame is None or frame.f_code.co_flags & inspect.CO_OPTIMIZED or "__qualname__" not in frame.f_locals:
        return None
    return frame.f_locals


@lru_cache(maxsize=1 << 8)  # a log may have thousands of runs, each with its own protocol instance
def marks_of(protocol: type) -> Marks:
    """Return the marks of a protocol class. An overriding method inherits the marks unless it has its own.

    Raises:
        UsageError: A marked function did not become a method of the class.
    """
    rules: dict[str, Mark] = {}
    of_methods: dict[str, tuple[FairnessMark, ...]] = {}
    of_classes: list[FairnessMark] = []
    for base in reversed(protocol.__mro__[:-1]):
        _check_class_body(base)
        of_classes += vars(base).get(FAIRNESS, ())
        for name, member in vars(base).items():
            if (mark := mark_of(member)) is not None:
                rules[name], of_methods[name] = mark, ()
            if isinstance(function_of(member), type):
                continue
            if conditions := getattr(function_of(member), "__dict__", {}).get(FAIRNESS):
                of_methods[name] = tuple(each._replace(actions=(name,)) for each in conditions)
    _check_module(protocol)
    return Marks(rules, (*of_classes, *(each for conditions in of_methods.values() for each in conditions)))


def mark_of(member: Any) -> Mark | None:
    """Return the mark of a member of a class, or None if it has none."""
    mark = getattr(function_of(member), "__dict__", {}).get(MARK)
    return mark if isinstance(mark, Mark) else None


def _check_class_body(base: type) -> None:
    check_source(base, {*_DECORATORS, "weak_fairness", "strong_fairness"})
    members = [function_of(member) for member in vars(base).values()]
    reachable = {id(each) for member in members if mark_of(member) for each in _wrapped_by(member)}
    for function in vars(base).get(_MARKED, ()):
        if id(function) not in reachable:
            raise UsageError(
                f"{_located(function)} has no effect: either {base.__name__} defines that name again, or a decorator "
                f"above @{vars(function)[MARK].decorator} hides it; give each rule its own name, and put the mark on top"
            )
    for member in members:
        if isinstance(member, FunctionType) and (decorator := _inner_decorator(member)):
            raise UsageError(
                f"@{decorator} has no effect inside the method {member.__qualname__}; check the indentation of the rule"
            )


def _wrapped_by(function: Any) -> Iterator[Any]:
    while function is not None:
        yield function
        function = getattr(function, "__wrapped__", None)


def _inner_decorator(method: FunctionType) -> str:
    """Return the name of a decorator that marks a function inside an instance method, or "".

    This reads the source, because Python does not compile what follows a `return`.
    """
    code = method.__code__
    if _DECORATORS.isdisjoint(code.co_names) or code.co_varnames[:1] != ("self",):
        return ""
    try:
        source = inspect.getsource(code)
    except OSError:
        return ""
    body = source.partition(f"def {code.co_name}")[2]
    found = re.search(rf"^\s*(?:class |@({'|'.join(sorted(_DECORATORS))})\b)", body, re.MULTILINE)
    return found[1] or "" if found else ""


def _check_module(protocol: type) -> None:
    """Refuse a marked method that is outside of every class of the protocol's module."""
    methods = (member for member in vars(protocol).values() if isinstance(member, FunctionType))
    names = next((each.__globals__ for each in methods if each.__module__ == protocol.__module__), {})
    classes = (*protocol.__mro__, *(each for each in names.values() if isinstance(each, type)))
    for function in names.values():
        if (
            isinstance(function, FunctionType)
            and mark_of(function)
            and function.__module__ == protocol.__module__
            and function.__code__.co_varnames[:1] == ("self",)
            and not any(member is function for each in classes for member in vars(each).values())
        ):
            raise UsageError(f"{_located(function)} is outside the class {protocol.__name__}; indent it")


def _located(function: Any) -> str:
    """Return a phrase such as `the @action on Lock.take (line 12)`."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    name = getattr(function, "__qualname__", repr(function)).rpartition("<locals>.")[2]
    return f"the @{vars(function)[MARK].decorator} on {name}" + (f" (line {code.co_firstlineno})" if code else "")
