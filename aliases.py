"""Support for renamed public parameters, so that programs written for earlier releases keep working."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from operator import attrgetter
from typing import Any, TypeVar, cast

F = TypeVar("F", bound=Callable[..., Any])
C = TypeVar("C", bound=type)


def renamed_parameters(**new_names: str) -> Callable[[F], F]:
    """Return a decorator that lets a function accept the old names of its parameters, given as `old="new"`.

    If a call passes both keywords, the old one wins: `dataclasses.replace(x, old=...)` also passes every current field.
    """

    def decorate(function: F) -> F:
        @wraps(function)
        def wrapper(*args: Any, **kwargs: Any) -> Any:
            __tracebackhide__ = True
            for old, new in new_names.items():
                if old in kwargs:
                    kwargs[new] = kwargs.pop(old)
            return function(*args, **kwargs)

        vars(wrapper)["__renamed_parameters__"] = new_names
        return cast("F", wrapper)

    return decorate


def renamed_fields(**new_names: str) -> Callable[[C], C]:
    """Return a decorator that keeps the old names of a dataclass's fields, as keywords and as read-only attributes."""

    def decorate(cls: C) -> C:
        setattr(cls, "__init__", renamed_parameters(**new_names)(vars(cls)["__init__"]))  # noqa: B010  # for mypy
        for old, new in new_names.items():
            setattr(cls, old, property(attrgetter(new), doc=f"Alias of `{new}`."))
        return cls

    return decorate
