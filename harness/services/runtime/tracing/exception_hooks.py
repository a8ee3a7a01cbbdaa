"""Reports the exceptions that a program only logs, and failed assertions that it keeps in a task or a future.

The hooks take no simulated step, so they do not change the run.
"""

from __future__ import annotations

import asyncio
import logging
import socketserver
import sys
import traceback
from collections.abc import Callable
from concurrent import futures
from functools import wraps
from typing import Any

from ..core.errors import report, report_handled
from ..core.patching import patch
from .assertions import keep_ended


def _call_before(owner: Any, name: str, hook: Callable[..., object]) -> None:
    original = getattr(owner, name)

    @wraps(original)
    def wrapper(*arguments: Any, **keywords: Any) -> Any:
        hook(*arguments, *keywords.values())
        return original(*arguments, **keywords)

    patch(owner, **{name: wrapper})


def _on_loop_error(_: object, context: dict[str, Any]) -> None:
    if isinstance(error := context.get("exception"), Exception):
        report(error, "in an asyncio task or callback")


def _on_request_error(*_: object) -> None:
    if (error := sys.exception()) is not None:
        report(error, "in a request handler")


def _on_log(_: object, level: int) -> None:
    if level >= logging.ERROR:
        report_handled()


def _on_traceback(*arguments: object) -> None:
    # `sys.excepthook` prints an unhandled exception through `traceback`, with this limit.
    builtin_limit = vars(traceback)["BUILTIN_EXCEPTION_LIMIT"]
    if not any(argument is builtin_limit for argument in arguments):
        report_handled()


def _watch_tasks() -> None:
    """Inspect a task after each of its steps. asyncio reports its exception only if the task is freed unread."""
    run = asyncio.Handle._run

    def run_and_inspect(self: Any) -> None:
        task: Any = getattr(self._callback, "__self__", None)
        run(self)
        if issubclass(type(task), asyncio.Task) and task._exception is not None:
            keep_ended(task._exception, "in an asyncio task")

    patch(asyncio.Handle, _run=run_and_inspect)


def install() -> None:
    _watch_tasks()
    _call_before(asyncio.BaseEventLoop, "default_exception_handler", _on_loop_error)
    _call_before(socketserver.BaseServer, "handle_error", _on_request_error)
    _call_before(futures.Future, "set_exception", lambda _, error: keep_ended(error, "in an executor"))
    _call_before(logging.Logger, "isEnabledFor", _on_log)  # it is called even if logging is turned off
    for name in ("print_exception", "format_exception"):
        _call_before(traceback, name, _on_traceback)
