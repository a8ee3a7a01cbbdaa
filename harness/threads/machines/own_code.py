"""Tells apart the code of Hypothesis, of the machine, and of the object under test."""

from __future__ import annotations

import dis
import inspect
import os
from collections import Counter, defaultdict
from collections.abc import Iterable
from itertools import groupby, pairwise
from queue import Queue
from types import CodeType
from typing import Any, Final

import hypothesis

from ....usercode.local_functions import codes
from ..control.points import Place, Point, Points, format_place
from ..execution import MAIN
from ..recording import StressRun

HYPOTHESIS_FOLDER: Final = hypothesis.__path__[0] + os.sep
COMPREHENSIONS: Final = frozenset({"<listcomp>", "<setcomp>", "<dictcomp>", "<genexpr>"})


class MachinePoints(Points):
    """The switch points of a machine. Hypothesis has none, and neither has the `Counter` that it adds to a machine."""

    def of(self, code: CodeType) -> dict[int, Point] | None:
        return None if code.co_filename.startswith(HYPOTHESIS_FOLDER) else super().of(code)

    def include(self, kind: type) -> None:
        if kind is not Counter and not str(kind.__module__).startswith("hypothesis."):
            super().include(kind)

    def include_attributes(self, instance: object) -> None:
        super().include_attributes(instance)
        for value in list(vars(instance).values()):
            if isinstance(value, Queue):  # here it may be the object under test
                self.include(type(value))


def find_own_code(machine: type, functions: Iterable[Any]) -> set[CodeType]:
    """Return the code of the functions, and of the machine's methods that they call.

    Lambdas, nested functions and methods that are only passed on are left out: they run inside a call of the object.
    """
    own: set[CodeType] = set()
    pending = list(functions)
    while pending:
        function = pending.pop()
        pending += filter(None, [getattr(function, "__wrapped__", None)])
        found = [code for at, code in enumerate(codes([function])) if not at or code.co_name in COMPREHENSIONS]
        for code in (each for each in found if each not in own):
            own.add(code)
            called = [e.argval for e in dis.get_instructions(code) if "|self" in e.argrepr]
            pending += [inspect.getattr_static(base, str(name), None) for name in called for base in machine.__mro__]
    return own


def find_boundaries(run: StressRun, own: set[CodeType]) -> set[Place]:
    """Return the places in the machine's code just before and after each call of the object in a traced run."""
    paths: dict[str, list[Place]] = defaultdict(list)
    for step in run.log.steps or ():
        if step.kind == "point" and step.place is not None:
            paths[step.actor].append(step.place)
    crossings = [(a, b) for path in paths.values() for a, b in pairwise(path) if (a[0] in own) != (b[0] in own)]
    return {place for pair in crossings for place in pair if place[0] in own}


def is_object_atomic(run: StressRun, own: set[CodeType], points: Points) -> bool:
    """Return whether the calls of the object in a traced run did their work one after another.

    A call may still overlap others while it waits for a lock before its work, or sleeps after it. So a line that waits
    is not work, except for its accesses to data that may change. In a run that hangs, every line is work.
    """
    main = MAIN.name(run.noun)
    steps = [(each.actor, each.kind, each.place) for each in run.log.steps or () if each.place and each.actor != main]
    if any(kind == "preempted" and place[0] not in own for _, kind, place in steps):
        return False
    waits = {format_place(place) for _, kind, place in steps if kind != "point" and not run.stuck}
    passed = [(actor, place, points.at(place)) for actor, kind, place in steps if kind == "point"]
    written = {(point.name, place[0] in own) for _, place, point in passed if point.access == "write"}
    calls: Counter[str] = Counter()
    work = []
    for actor, place, point in passed:
        is_changed = (point.name, False) in written
        if place[0] in own:
            calls[actor] += 1
            is_work = bool(point.name) and is_changed and (point.name, True) not in written
        else:
            is_data = point.access in {"read", "write"} and (is_changed or not point.name)
            is_work = is_data or format_place(place) not in waits
        work += [(actor, calls[actor])] * is_work
    return len(list(groupby(work))) == len(set(work))
