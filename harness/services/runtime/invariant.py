"""Calls the invariant of a service whenever all threads of a node wait.

Time and the threads stand still during the call. If it would have to wait, as for a lock, its outcome is discarded.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from ..machine import Machine
from .errors import describe, scrub
from .link import LINK
from .scheduler import SCHEDULER


class InvariantMonitor:
    """Checks the invariant from `begin`, or from the node's first connection or datagram, until it is violated."""

    def __init__(self, invariant: Callable[[Machine], object], machine: Machine) -> None:
        self._invariant, self._machine = invariant, machine
        self._has_held = self._is_violated = False
        for kind in ("accept", "udp"):
            LINK.handlers[kind] = partial(self._begin_and_handle, LINK.handlers[kind])

    def begin(self) -> None:
        SCHEDULER.on_idle = self._check

    def _begin_and_handle(self, handler: Callable[..., object], *arguments: Any) -> None:
        self.begin()
        handler(*arguments)

    def _check(self) -> None:
        if self._is_violated:
            return
        with SCHEDULER.observing():
            violation = self._find_violation()
        if SCHEDULER.has_refused_wait:
            return
        if violation:
            self._is_violated = True
            LINK.emit("raised", *violation, "in the invariant", {"violates": "invariant"})
        elif not self._has_held:
            self._has_held = True
            LINK.emit("invariant_held")

    def _find_violation(self) -> tuple[str, str, str] | None:
        """Return the type, message and location of the violation, or None if the invariant holds."""
        try:
            if (result := self._invariant(self._machine)) is None or result:
                return None
        except Exception as error:  # noqa: BLE001  # any exception is a violation
            return describe(error)
        code = getattr(self._invariant, "__code__", None)
        location = f"{Path(code.co_filename).name}:{code.co_firstlineno}" if code else "the invariant"
        return "AssertionError", scrub(f"the invariant returned {result!r:.60}"), location
