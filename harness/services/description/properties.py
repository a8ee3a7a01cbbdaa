"""The functions in a service's `always` and `eventually`. `observer` calls them."""

from __future__ import annotations

import inspect
from functools import partial
from types import CodeType
from typing import Any, NamedTuple

from ....histories.errors import UsageError
from .definition import Check, Service


class UserProperty(NamedTuple):
    """A function in a service's `always` or `eventually`."""

    option: str
    function: Check

    @property
    def unwrapped(self) -> Any:
        """The function that the user wrote, without decorators and `partial`."""
        function = inspect.unwrap(self.function)
        while isinstance(function, partial):
            function = inspect.unwrap(function.func)
        return function

    @property
    def name(self) -> str:
        return str(getattr(self.unwrapped, "__name__", type(self.unwrapped).__name__))

    @property
    def code(self) -> CodeType | None:
        """The code that has its assertions. For a callable object, that is the code of `__call__`."""
        function = self.unwrapped
        method = function if inspect.isroutine(function) else type(function).__call__
        return getattr(method, "__code__", None)


def properties_of(service: Service) -> list[UserProperty]:
    """Return the functions of `eventually` and `always`, in the order in which they are called."""
    return [UserProperty(option, each) for option in ("eventually", "always") for each in getattr(service, option)]


def numbers_calls(service: Service) -> bool:
    """Return whether the argument of each call is a number of its own, by which a function can find its effects."""
    return service.model is None and service.workload is None and bool(properties_of(service))


def refuse_properties(service: Service, subject: str) -> None:
    """Raise `UsageError` if `subject`, such as "a suite", would ignore a function, or lacks a client."""
    if properties := properties_of(service):
        option = properties[0].option
        raise UsageError(f"{subject} cannot check `{option}`; use `upheld run` or `check_service`, or remove it")
    if service.perform is None:
        raise UsageError(f"{subject} needs a client function; use `upheld run` or `check_service`, or add one")
