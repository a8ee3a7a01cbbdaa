"""Notices the exceptions of the tasks and threads that a Python driver starts, and that no step receives."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from typing import Any

from ....histories.coverage import CoverageEntry
from ....usercode.blame import format_exception, user_location

__all__ = ["Background"]


class Background:
    """Records the first such exception. When it arrives depends on timing, so it belongs to no step."""

    def __init__(self) -> None:
        self._failure = ""
        self._tasks: list[asyncio.Task[Any]] = []
        self._other_threads = set(threading.enumerate())
        self._other_hook = threading.excepthook

    def watch_threads(self) -> None:
        """Receive the exceptions of new threads until `stop`."""
        threading.excepthook = self._on_thread_exception

    def watch_loop(self, loop: asyncio.AbstractEventLoop) -> None:
        """Receive the exceptions of the tasks and callbacks of `loop`."""
        loop.set_task_factory(self._create_task)
        loop.set_exception_handler(self._on_loop_exception)

    def stop(self) -> None:
        """End a behavior, after its loop has been closed."""
        if threading.excepthook == self._on_thread_exception:
            threading.excepthook = self._other_hook
        for task in self._tasks:
            # asyncio reports this only when the task is freed, and has no public way to ask for it.
            if getattr(task, "_log_traceback", False):
                self._record("task", task.exception())
        self._tasks.clear()

    def entries(self) -> Iterator[CoverageEntry]:
        """Yield an unchecked entry if something has failed."""
        if self._failure:
            remedy = "wait for its result in a step to get a counterexample"
            yield CoverageEntry(
                kind="run", name="background", treatment="unchecked", reason=self._failure, remedy=remedy
            )

    def _create_task(self, loop: asyncio.AbstractEventLoop, coroutine: Any, **options: Any) -> asyncio.Task[Any]:
        self._tasks.append(asyncio.Task(coroutine, loop=loop, **options))
        return self._tasks[-1]

    def _on_loop_exception(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if "exception" in context:
            self._record("task", context["exception"])
        else:
            loop.default_exception_handler(context)

    def _on_thread_exception(self, arguments: threading.ExceptHookArgs) -> None:
        if arguments.thread in self._other_threads:
            self._other_hook(arguments)
        elif arguments.exc_type is not SystemExit:
            self._record("thread", arguments.exc_value)

    def _record(self, what: str, error: BaseException | None) -> None:
        if error is not None and not self._failure:
            location = user_location(error)
            self._failure = f"a {what} raised {format_exception(error)}{location and f' at {location}'}"
