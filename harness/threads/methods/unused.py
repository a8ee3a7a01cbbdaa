"""Finds the methods whose results do the real work, such as a lock to enter or a decorated function to call.

Programs never use such a result. If the object offers nothing else, its runs prove nothing.
"""

from __future__ import annotations

import inspect
import re
from collections import defaultdict
from typing import Final

from ....histories.values import Value
from ..recording import StressRun
from ..results import Outcome
from .programs import MethodPrograms

WRAPPER_ADVICE: Final = "stress a small class whose methods use the result"
CLOSING: Final = re.compile(r"a?close|(is_|wait_)?closed|shutdown")
"""The members that only end the use of an object."""


class UnusedResults:
    """Collects the unused results of runs.

    Attributes:
        found: For each action that returned one, a description of the result.
        has_evidence: Whether some call did more than obtain such a result, read a constant or close the object.
    """

    def __init__(self, programs: MethodPrograms) -> None:
        self.found: dict[str, str] = {}
        self._programs = programs
        self._passed_on = {name for method in programs.methods.values() for name in method.producers}
        self._descriptions: dict[type, str] = {}
        self._first_reads: dict[tuple[str, Value], Outcome | None] = {}
        self.has_evidence = False

    @property
    def is_vacuous(self) -> bool:
        """Whether the runs only obtained unused results, read constants and closed the object."""
        return bool(self.found) and not self.has_evidence

    def add(self, run: StressRun) -> None:
        counts: defaultdict[int, int] = defaultdict(int)
        for call in run.calls:
            action, outcome, kind = call.operation.action, call.outcome, type(call.result)
            if action not in self._programs.calls or call.is_cancelled or CLOSING.fullmatch(action):
                continue
            if outcome and outcome.is_object and action not in self._passed_on and self._describe(kind):
                self.found[action] = self._describe(kind)
                counts[id(call.result)] += 1
                # An object that is created on demand and then shared could have been created twice.
                is_part = action in self._programs.reads and kind in self._programs.part_types
                self.has_evidence |= counts[id(call.result)] > 1 and not is_part
            elif action in self._programs.reads and outcome and not outcome.objects:
                self.has_evidence |= self._first_reads.setdefault((action, run.argument), outcome) != outcome
            else:
                self.has_evidence = True

    def _describe(self, kind: type) -> str:
        if kind not in self._descriptions:
            self._descriptions[kind] = _describe_unused(kind)
        return self._descriptions[kind]


def _describe_unused(kind: type) -> str:
    """Describe an unused result of this type, or return "" if it has no behavior."""
    names = {name for base in kind.__mro__ for name, value in vars(base).items() if inspect.isroutine(value)}
    if names & {"__enter__", "__aenter__"}:
        return "a context manager that is never entered"
    if "__call__" in names:
        return "a callable that is never called"
    if "__getattr__" in names or any(not name.startswith("_") for name in names):
        return "an object whose methods are never called"
    return ""
