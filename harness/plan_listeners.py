"""Tells an executor which plan the simulator is running, so that it can save the plan of a run that it must kill."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from .plan import Plan

_LISTENERS: Final[list[Callable[[Plan], None]]] = []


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
    for listener in _LISTENERS:
        listener(plan)
