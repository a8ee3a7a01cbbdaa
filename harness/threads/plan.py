"""Plans for thread tests: the operations of each thread, and the points at which threads are switched."""

from __future__ import annotations

from collections.abc import Callable, Collection
from pathlib import Path
from typing import Any, TypeAlias

import msgspec

from ..plan import plain, read_as


class ThreadOperation(msgspec.Struct, frozen=True, omit_defaults=True):
    """One operation of a plan.

    Attributes:
        thread: The thread that performs it, numbered from 0. Each thread follows the order of the plan.
        action, key, argument: As in `specs.model.Call`.
        last: Whether it runs only after all threads have finished their other operations.
        first: Whether it runs before the threads start.
    """

    thread: int
    action: str
    key: Any = None
    argument: Any = None
    last: bool = False
    first: bool = False


class Switch(msgspec.Struct, frozen=True, omit_defaults=True):
    """A switch from one thread to another.

    Attributes:
        operation: The index of the interrupted operation in the plan, or -1, -2, ... for a thread that the object
            started.
        step: The thread passes this many switch points (`points`) and stops at the next.
        to: The thread that runs next. The object's own threads are negative.
        before: A description of the location, for display.
    """

    operation: int
    step: int
    to: int
    before: str = ""


class StressPlan(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Everything needed to reproduce a run.

    Attributes:
        upheld: The format version.
        factory: The location of the factory, `module:name` or `file.py:name`, or "" if it cannot be imported.
        model: The name or location of the model.
        calls: The method for each action, if the user named it.
        invoke: The location of the user's function that performs operations, if any.
        operations, switches: The operations and the schedule.
        anomaly: The kind of anomaly that the run shows.
        consistency: The isolation levels that must hold, or None for linearizability.
        definite: The locations of the exception classes that mean an operation had no effect.
    """

    upheld: int = 1
    factory: str
    model: str
    calls: dict[str, str] = {}
    invoke: str = ""
    operations: tuple[ThreadOperation, ...] = ()
    switches: tuple[Switch, ...] = ()
    anomaly: str = ""
    consistency: str | None = None
    definite: tuple[str, ...] = ()


Script: TypeAlias = Callable[[int, int, Collection[int]], int | None]
"""Given the running thread's operation and step, and all threads, returns the thread to switch to, or None."""


def thread_name(number: int) -> str:
    """Return a thread's display name. Negative numbers are threads that the object started."""
    return f"thread {number}" if number >= 0 else f"the object's own thread {-number}"


def script_of(switches: tuple[Switch, ...]) -> Script:
    """Return a script that makes exactly these switches."""
    targets = {(switch.operation, switch.step): switch.to for switch in switches}
    return lambda operation, step, _threads: targets.get((operation, step))


def write_stress_plan(plan: StressPlan) -> bytes:
    """Encode the plan as JSON. Equal plans give equal bytes."""
    return msgspec.json.format(msgspec.json.encode(plan, enc_hook=plain)) + b"\n"


def read_stress_plan(path: Path) -> StressPlan:
    """Read a plan from a file.

    Raises:
        UsageError: The file cannot be read or is not a plan for threads.
    """
    return read_as(StressPlan, path, "upheld stress")
