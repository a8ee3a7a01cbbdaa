"""Clients for real servers. Each operation is tried once, and a timeout is recorded as indeterminate."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from concurrent.futures import Future, wait
from functools import partial
from typing import Any

from ...histories.errors import UsageError
from ...histories.event import MISSING
from ...histories.recorder import Recorder
from ...specs.model import Call, Model
from ...specs.workloads.base import is_result_required
from ..guards.user_code import is_stop
from ..plan import PlannedOperation
from ..threads.clients.call_thread import CallThread
from ..threads.clients.client_verdicts import format_result
from ..threads.clients.update_results import OptionalResults
from .node import Server


def in_background(function: Callable[..., Any], *arguments: Any) -> Future[Any]:
    """Run one call in a new daemon thread."""
    thread = CallThread()
    future = thread.submit(partial(function, *arguments))
    thread.close()
    return future


def takes_server(ask: Callable[..., Any]) -> bool:
    """Return True for the signature `ask(call, server)`, and False for `ask(call)`.

    Raises:
        UsageError: The function has neither signature, or is async.
    """
    if inspect.iscoroutinefunction(ask):
        raise UsageError("the client is async; give a plain function, which may call asyncio.run")
    for count in (2, 1):
        try:
            inspect.signature(ask).bind(*range(count))
        except (TypeError, ValueError):
            continue
        return count == 2
    raise UsageError("the client must be a function ask(call, server) that performs one operation")


class LiveClient:
    """One client. `results` holds the result of each successful operation, as text."""

    def __init__(self, ask: Callable[..., Any], model: Model[Any], recorder: Recorder, timeout_s: float) -> None:
        self.results: list[str] = []
        self.optional = OptionalResults(model)
        self._ask, self._model, self._recorder, self._timeout_s = ask, model, recorder, timeout_s
        self._takes_server, self._thread = takes_server(ask), CallThread()

    def close(self) -> None:
        self._thread.close()

    def perform(self, planned: PlannedOperation, server: Server) -> bool:
        """Try the operation once, record it, and return whether it succeeded.

        Raises:
            UsageError: The result is not a JSON value or cannot be recorded.
        """
        try:
            with self._recorder.operation(
                process=planned.client,
                action=planned.action,
                key=planned.key,
                argument=MISSING if planned.argument is None else planned.argument,
                node=server.name if self._takes_server else None,
            ) as operation:
                try:
                    result = self._call(Call(planned.action, planned.key, planned.argument, operation.process), server)
                except TimeoutError:
                    operation.indeterminate = True  # even if TimeoutError was declared definite
                    raise
                is_required = is_result_required(self._model, planned.action, result)
                operation.result = result if is_required else self.optional.to_value(planned.action, result)
        except UsageError as error:
            raise UsageError(f"the client's {planned.action}: {error}") from error
        except BaseException as error:  # the recorder has recorded the error
            if is_stop(error):
                raise
            return False
        self.results.append(format_result(result))
        return True

    def _call(self, call: Call, server: Server) -> Any:
        future = self._thread.submit(partial(self._ask, call, *([server] if self._takes_server else [])))
        if wait([future], self._timeout_s).done:
            return future.result()
        self._thread.close()
        self._thread = CallThread()
        raise TimeoutError(f"no response within {self._timeout_s:g} s")
