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
from .calls import UserCalls, accepts_arguments
from .network import Effect, EndFault
from .node import Server

FaultFunction: TypeAlias = Callable[..., Any]
"""`function(server)` or `function(server, servers)`. The code after a `yield` ends the fault."""


def fault_name(function: FaultFunction) -> str:
    """Return the name of a custom fault in plans and histories, or raise `UsageError` if it cannot be one."""
    name = getattr(function, "__name__", "")
    if not re.fullmatch(r"[\w-]+", name) or not (accepts_arguments(function, 1) or accepts_arguments(function, 2)):
        raise UsageError(f"a custom fault must be a named function such as switchover(server), got {function!r}")
    return name


def begin_custom_fault(
    function: FaultFunction, server: Server, servers: tuple[Server, ...], calls: UserCalls, timeout_s: float
) -> EndFault:
    """Run the function up to its `yield`. It had no effect if it yields or returns False, raises or takes too long."""
    call = partial(calls.call_within, timeout_s=timeout_s)
    finish: Callable[[], Any] | None = None
    try:
        result = call(function, server, *([] if accepts_arguments(function, 1) else [servers]))
        if inspect.isgenerator(result) or inspect.isasyncgen(result):
            finish = partial(_advance, result)
            result = call(finish)
        elif isinstance(result, AbstractContextManager):
            finish, result = partial(result.__exit__, None, None, None), call(result.__enter__)
        elif isinstance(result, AbstractAsyncContextManager):
            finish, result = partial(result.__aexit__, None, None, None), call(result.__aenter__)
    except Exception as error:  # noqa: BLE001  # a cluster under faults may refuse anything
        failure = Effect(fired=False, detail=f"it raised {describe_exception(error)}")
        return lambda: failure

    def end() -> Effect:
        try:
            if finish is not None:
                call(finish)
        except Exception as error:  # noqa: BLE001  # as above
            return Effect(fired=True, detail=f"ending it raised {describe_exception(error)}", is_contradicted=True)
        return Effect(fired=False, detail="it reported False") if result is False else Effect(fired=True)

    return end


def _advance(steps: Generator[Any, Any, Any] | AsyncGenerator[Any, Any]) -> Any:
    """Run a generator to its next `yield`. Return the value, or False if it ends first."""
    return next(steps, False) if isinstance(steps, Generator) else anext(steps, False)
