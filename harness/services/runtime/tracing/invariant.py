"""Calls the invariant of a service whenever all threads of a node wait.

Time and the threads stand still during the call. If it would have to wait, as for a lock, its outcome is discarded.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from .....usercode.predicates import why_no_truth_value
from ...machine import Machine
from ..core.errors import describe, scrub
from ..core.link import LINK
from ..core.scheduler import SCHEDULER


class InvariantMonitor:
    """Checks the invariant from `begin`, or from the node's first connection or datagram, until it is violated.

    A node that clients do not contact may be a worker that only connects outward, and whose `start` never returns. Its
    checks also begin when the invariant first holds.
    """

    def __init__(self, invariant: Callable[[Machine], object], machine: Machine, *, is_target: bool) -> None:
        self._invariant, self._machine = invariant, machine
        self._has_begun = self._has_held = self._is_violated = False
        SCHEDULER.on_idle = None if is_target else self._check
        for kind in ("accept", "udp"):
            LINK.handlers[kind] = partial(self._begin_and_handle, LINK.handlers[kind])

    def begin(self) -> None:
        SCHEDULER.on_idle, self._has_begun = self._check, True

    def _begin_and_handle(self, handler: Callable[..., object], *arguments: Any) -> None:
        self.begin()
        handler(*arguments)

    def _check(self) -> None:
        if self._is_violated:
            return
        with SCHEDULER.observing():
            violation = self._find_violation()
        is_starting = not (self._has_begun or self._has_held)
        is_skipped = SCHEDULER.has_refused_wait or (is_starting and violation is not None)
        LINK.emit("invariant_called", is_skipped)
        if is_skipped:
            return
        if violation:
            self._is_violated = True
            *described, is_unusable = violation
            flags = {"violates": "invariant", "is_programming_error": is_unusable}
            LINK.emit("raised", *described, "in the invariant", flags)
        self._has_held = True

    def _find_violation(self) -> tuple[str, str, str, bool] | None:
        """Return the type, message and location of a violation, and whether the invariant itself seems to be wrong."""
        try:
            result = self._invariant(self._machine)
        except BaseException as error:  # noqa: BLE001  # `pytest.fail` raises no `Exception`
            is_mistake = isinstance(error, Exception) and not isinstance(error, AssertionError)
            return *describe(error), is_mistake and not self._has_held
        if problem := why_no_truth_value(result):
            LINK.end("refused", f"the invariant {problem}")
        if result is None or result:
            return None
        code = getattr(self._invariant, "__code__", None)
        location = f"{Path(code.co_filename).name}:{code.co_firstlineno}" if code else "the invariant"
        return "Violation", scrub(f"the invariant returned {result!r:.60}"), location, False
