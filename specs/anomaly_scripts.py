"""Anomaly scripts: short sequences of operations that plant an anomaly in a generated history.

A script runs while no other operation is in progress, and falsifies one result. It writes only values that no other
operation writes, so it is a violation regardless of the rest of the history, including pending operations. This module
has the scripts that several models share. Anomaly names match those of `specs.consistency` and the checkers.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final, Protocol, TypeAlias

from ..histories.event import MISSING, Missing
from ..histories.values import Value


class ScriptContext(Protocol):
    """The operations available to a script. Processes and objects are numbered from 0."""

    def call(
        self, process: int, action: str, argument: Value = None, *, result: Value | Missing = MISSING
    ) -> Value | Missing:
        """Execute a call on object 0 and return its true result. If `result` is given, record that instead."""
        ...

    def change(self, process: int, index: int = 0, *, during: Callable[[], object] | None = None) -> Any:
        """Update an object and return its new state. `during` runs after the update takes effect and before it completes."""
        ...

    def read(self, process: int, index: int = 0, *, state: Any = MISSING) -> None:
        """Read an object. If `state` is given, record the result for that state instead."""
        ...

    def hypothetical_state(self, state: Any = MISSING) -> Any:
        """Return the state of object 0 after an update that is never executed, starting from `state` or the current state."""
        ...

    def initial_state(self) -> Any:
        """Return the initial state of the objects."""
        ...

    def unique_number(self) -> int:
        """Return a number that no other operation writes."""
        ...

    def permits(self) -> int:
        """Return how often a lock could be acquired at most, if all pending releases took effect now."""
        ...


AnomalyScript: TypeAlias = Callable[[ScriptContext], None]


def stale_read(context: ScriptContext) -> None:
    """Read a value that was overwritten before the read began."""
    old = context.change(0)
    context.change(1)
    context.read(2, state=old)


def read_your_writes(context: ScriptContext) -> None:
    """Update an object, then read its initial state in the same process."""
    context.change(1)
    context.read(1, state=context.initial_state())


def read_misses_own_write(context: ScriptContext) -> None:
    """Update an object twice, then read the first update. For objects that can return to their initial state."""
    old = context.change(1)
    context.change(1)
    context.read(1, state=old)


def non_monotonic_read(context: ScriptContext) -> None:
    """Read an update, then read the older state in the same process."""
    old = context.change(0)
    context.change(0)
    context.read(1)
    context.read(1, state=old)


def zone_overlap(context: ScriptContext) -> None:
    """During an update, read the new state in one process and then the old state in another."""
    old = context.change(0)

    def during() -> None:
        context.read(2)
        context.read(0, state=old)

    context.change(1, during=during)


def overwritten_read(context: ScriptContext) -> None:
    """Observe a causal consequence of an update, but not the update."""
    old = context.change(0)
    context.change(0)
    context.read(1)
    context.change(1, 1)
    context.read(2, 1)
    context.read(2, state=old)


def thin_air_read(context: ScriptContext) -> None:
    """Read a value that was never written."""
    context.change(0)
    context.read(1, state=context.hypothetical_state())


def lost_update(context: ScriptContext) -> None:
    """Acknowledge two concurrent updates, then read a state that lacks one."""
    before = context.change(0)
    context.change(1, during=lambda: context.change(2))
    context.read(0, state=context.hypothetical_state(before))


def lost_cas(context: ScriptContext) -> None:
    """Let two compare-and-sets of the same old value both succeed."""
    old = context.change(0)
    context.call(1, "cas", (old, context.hypothetical_state()))
    context.call(2, "cas", (old, context.hypothetical_state()), result=True)


def container_anomalies(put: str, take: str, *, is_fifo: bool) -> dict[str, AnomalyScript]:
    """Return the scripts for a container whose actions `put` and `take` add and remove one element."""

    def drain(context: ScriptContext) -> None:
        while context.call(0, take) is not None:
            pass

    def duplicate(context: ScriptContext) -> None:
        drain(context)
        element = context.unique_number()
        context.call(0, put, element)
        context.call(1, take)
        context.call(2, take, result=element)

    def phantom(context: ScriptContext) -> None:
        drain(context)
        context.call(1, take, result=context.unique_number())

    def lost_element(context: ScriptContext) -> None:
        drain(context)
        element = context.unique_number()
        context.call(0, put, element)
        context.call(1, take, result=None)
        context.call(2, take, result=element)

    def out_of_order(context: ScriptContext) -> None:
        drain(context)
        elements = context.unique_number(), context.unique_number()
        for element in elements:
            context.call(0, put, element)
        for element in reversed(elements) if is_fifo else elements:
            context.call(1, take, result=element)

    return {"duplicate": duplicate, "phantom": phantom, "lost-element": lost_element, "out-of-order": out_of_order}


def double_acquire(context: ScriptContext) -> None:
    """Acquire a lock more often than its permits allow, without a release."""
    for attempt in range(context.permits() + 1):
        context.call(attempt % 2, "acquire", result=True)


STALE_READ_ANOMALIES: Final[Mapping[str, AnomalyScript]] = {
    "stale-read": stale_read,
    "read-your-writes": read_your_writes,
    "non-monotonic-read": non_monotonic_read,
    "overwritten-read": overwritten_read,
    "zone-overlap": zone_overlap,
}
"""The scripts in which a read returns an earlier state."""

READ_ANOMALIES: Final[Mapping[str, AnomalyScript]] = {**STALE_READ_ANOMALIES, "thin-air-read": thin_air_read}
"""The scripts for objects whose whole state can be read."""
