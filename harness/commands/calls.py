"""Calls to the user's functions, which may be plain or async, and may never return."""

from __future__ import annotations

import asyncio
import inspect
import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import Future, wait
from functools import partial
from typing import Any

from ..clients.call_thread import in_background


class UserCalls:
    """Runs the user's functions for one cluster. All async ones share an event loop, so they can share connections."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._loop: asyncio.AbstractEventLoop | None = None

    def close(self) -> None:
        """Cancel the remaining tasks and close the event loop, without waiting for that."""
        if self._loop is not None:
            self._loop.call_soon_threadsafe(self._loop.stop)

    def call(self, function: Callable[..., Any], *arguments: Any, timeout_s: float) -> Any:
        """Call a function in this thread, and await its result if necessary. Only the awaiting has a time limit."""
        result = function(*arguments)
        if not inspect.isawaitable(result):
            return result
        return asyncio.run_coroutine_threadsafe(_await(result, timeout_s), self._event_loop()).result()

    def start(self, function: Callable[..., Any], *arguments: Any, timeout_s: float) -> Future[Any]:
        """Make the call in a new thread."""
        return in_background(partial(self.call, function, *arguments, timeout_s=timeout_s))

    def call_within(self, function: Callable[..., Any], *arguments: Any, timeout_s: float) -> Any:
        """Make the call in a new thread, and return its result or raise `TimeoutError`."""
        future = self.start(function, *arguments, timeout_s=timeout_s)
        if not wait([future], timeout_s).done:
            raise TimeoutError(f"it did not return within {timeout_s:.3g} s")
        return future.result()

    def _event_loop(self) -> asyncio.AbstractEventLoop:
        with self._lock:
            if self._loop is None:
                self._loop = asyncio.new_event_loop()
                threading.Thread(target=_serve, args=(self._loop,), name="upheld event loop", daemon=True).start()
            return self._loop


def _serve(loop: asyncio.AbstractEventLoop) -> None:
    with asyncio.Runner(loop_factory=lambda: loop) as runner:
        runner.get_loop().run_forever()


async def _await(result: Awaitable[Any], timeout_s: float) -> Any:
    return await asyncio.wait_for(result, timeout_s)
