"""Tells an executor which plan the simulator is running, and how far it has got.

The executor can then save the plan of a run that it must kill, and tell a slow run from one that hangs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final, NamedTuple

from .plan import Plan


class Progress(NamedTuple):
    """The number of runs that have begun, and the virtual time and planned end of the current one, or zeros."""

    runs: int = 0
    now_ns: int = 0
    end_ns: int = 0
    obstacle: str = ""  # see `report_obstacle`
    folder: str = ""  # see `report_folder`


@dataclass
class _Current:
    runs: int = 0
    plan: Plan | None = None
    read_now_ns: Callable[[], int] | None = None
    obstacle: str = ""
    folder: str = ""


_LISTENERS: Final[list[Callable[[Plan], None]]] = []
_CURRENT: Final = _Current()


@contextmanager
def reporting_plans(listener: Callable[[Plan], None]) -> Iterator[None]:
    """Within the block, pass each plan to `listener` before it runs."""
    _LISTENERS.append(listener)
    try:
        yield
    finally:
        _LISTENERS.remove(listener)


def report_plan(plan: Plan) -> None:
    """Pass a plan that is about to run to all listeners."""
    _CURRENT.runs += 1
    _CURRENT.plan = plan
    for listener in _LISTENERS:
        listener(plan)


@contextmanager
def reporting_progress(plan: Plan, read_now_ns: Callable[[], int]) -> Iterator[None]:
    """Let `read_progress` see the virtual time of the run in the block."""
    if _CURRENT.plan is not plan:  # the host of a service has made runs of its own to warm up
        report_plan(plan)
    _CURRENT.read_now_ns = read_now_ns
    try:
        yield
    finally:
        _CURRENT.plan = None
        _CURRENT.read_now_ns = None


def report_obstacle(text: str) -> None:
    """Record why a service does not work yet, or "" once it does. If the command stops first, it is printed as it is."""
    _CURRENT.obstacle = text


def report_folder(path: str) -> None:
    """Record where the machines of the current run have their files, which count toward its memory."""
    _CURRENT.folder = path


def read_progress() -> Progress:
    """Return the progress of this process. Any thread may call this."""
    plan = _CURRENT.plan
    read_now_ns = _CURRENT.read_now_ns
    if plan is None:
        return Progress(_CURRENT.runs, obstacle=_CURRENT.obstacle)
    now_ns = read_now_ns() if read_now_ns else 0
    return Progress(_CURRENT.runs, now_ns, plan.phases.end_ns, _CURRENT.obstacle, _CURRENT.folder)


def reset_progress() -> None:
    """Count the runs from zero."""
    _CURRENT.runs = 0
    _CURRENT.obstacle = ""
    _CURRENT.plan = None
