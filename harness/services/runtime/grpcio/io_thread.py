"""The thread in which the core runs, and the ways into and out of it.

The thread gives way to others only when it polls its sockets. The core therefore needs no locks, and the stalls that
expose races in the program do not pile up in it. In return, it must never wait or run the program's code.
"""

from __future__ import annotations

import asyncio
import logging
import selectors
import threading
from collections import deque
from collections.abc import Callable
from contextlib import ExitStack
from functools import cache, partial
from typing import Any, Final

from ..core.link import LINK
from ..core.scheduler import SCHEDULER, wait

REPLACED: Final = "gRPC's transport was replaced by a simulated one; `upheld live` runs the real one"


class _Selector(selectors.DefaultSelector):
    """Keeps the scheduler frozen from the end of one poll to the start of the next."""

    def __init__(self) -> None:
        super().__init__()
        self._freeze = ExitStack()

    def select(self, timeout: float | None = None) -> Any:
        self._freeze.close()
        events = super().select(timeout)
        self._freeze.enter_context(SCHEDULER.frozen())
        return events


@cache
def io_loop() -> asyncio.AbstractEventLoop:
    """Return the event loop of the core. The first call starts its thread."""
    LINK.emit("approximated", REPLACED)
    loop = asyncio.SelectorEventLoop(_Selector())
    loop.set_debug(False)  # logging takes locks
    threading.Thread(target=loop.run_forever, name="grpc-io", daemon=True).start()
    return loop


def post(function: Callable[..., object], *arguments: Any) -> None:
    """Schedule a call in the core. This never switches threads, so a finalizer may use it."""
    with SCHEDULER.frozen():
        io_loop().call_soon_threadsafe(function, *arguments)


def post_to(loop: asyncio.AbstractEventLoop, function: Callable[..., object], *arguments: Any) -> None:
    """Schedule a call in an event loop of the program, unless that has ended."""
    if not loop.is_closed():
        loop.call_soon_threadsafe(function, *arguments)


class Worker:
    """Runs the functions that the core posts, in order, in a thread that ends when it is idle and not `is_needed()`."""

    def __init__(self, is_needed: Callable[[], object] = bool) -> None:
        self._is_needed = is_needed
        self._queue: deque[Callable[[], object]] = deque()
        self._is_running = False

    def post(self, function: Callable[..., object], *arguments: Any) -> None:
        self._queue.append(partial(function, *arguments))
        if not self._is_running:
            self._is_running = True
            threading.Thread(target=self._run, name="grpc-worker", daemon=True).start()

    def _run(self) -> None:
        while self._queue:
            run_callback(self._queue.popleft())
            wait(lambda: self._queue or not self._is_needed())
        self._is_running = False


def run_callback(callback: Callable[[], object]) -> None:
    try:
        callback()
    except Exception:
        logging.getLogger("grpc").exception("A gRPC callback raised an exception")
