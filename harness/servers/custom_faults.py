"""Faults that are the user's own functions, such as a switchover or a membership change."""

from __future__ import annotations

import inspect
import re
from collections.abc import AsyncGenerator, Callable, Generator
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from functools import partial
from typing import Any, TypeAlias

from ...histories.errors import UsageError
from ...histories.open_operation import describe_exception
from ...usercode.signatures import accepts_arguments
from ..commands.calls import UserCalls
from ..commands.server import Server
from .network import Effect

FaultFunction: TypeAlias = Callable[..., Any]
"""`function(server)` or `function(server, servers)`. The code after a `yield` ends the fault."""


def fault_name(function: FaultFunction) -> str:
    """Return the name of a custom fault in plans and histories, or raise `UsageError` if it cannot be one."""
    name = getattr(function, "__name__", "")
    if not re.fullmatch(r"[\w-]+", name) or not (accepts_arguments(function, 1) or accepts_arguments(function, 2)):
        raise UsageError(f"a custom fault must be a named function such as switchover(server), got {function!r}")
    return name


class CustomFault:
    """One injection of a fault function, on one or more servers.

    It counts if it started on some server, and raised or timed out on none. Yielding or returning False skips a server.

    Attributes:
        has_started: Whether it started on some server.
    """

    def __init__(
        self, function: FaultFunction, servers: tuple[Server, ...], calls: UserCalls, timeout_s: float
    ) -> None:
        self.has_started = False
        self._function, self._call = function, partial(calls.call_within, timeout_s=timeout_s)
        self._more_arguments = [] if accepts_arguments(function, 1) else [servers]
        self._endings: list[Callable[[], Any]] = []
        self._failure: Effect | None = None

    def begin(self, server: Server) -> None:
        """Run the function up to its `yield`."""
        try:
            result = begun = self._call(self._function, server, *self._more_arguments)
            if inspect.isgenerator(begun) or inspect.isasyncgen(begun):
                result = self._call(_advance, begun)
                self._endings.append(partial(_advance, begun))
            elif isinstance(begun, AbstractContextManager):
                result = self._call(begun.__enter__)
                self._endings.append(partial(begun.__exit__, None, None, None))
            elif isinstance(begun, AbstractAsyncContextManager):
                result = self._call(begun.__aenter__)
                self._endings.append(partial(begun.__aexit__, None, None, None))
        except Exception as error:  # noqa: BLE001  # a cluster under faults may refuse anything
            self._failure = Effect(fired=False, detail=f"it raised {describe_exception(error)} for {server.name}")
        else:
            self.has_started |= result is not False

    def end(self) -> Effect:
        """Run the rest of the function for each server."""
        for ending in self._endings:
            try:
                self._call(ending)
            except Exception as error:  # noqa: BLE001  # as above
                detail = f"ending it raised {describe_exception(error)}"
                self._failure = Effect(fired=True, detail=detail, is_contradicted=True)
        return self._failure or Effect(self.has_started, "" if self.has_started else "it reported False")


def _advance(steps: Generator[Any, Any, Any] | AsyncGenerator[Any, Any]) -> Any:
    """Run a generator to its next `yield`. Return the value, or False if it ends first."""
    return next(steps, False) if isinstance(steps, Generator) else anext(steps, False)
