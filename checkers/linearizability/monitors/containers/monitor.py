"""The algorithm common to all container monitors: it resolves pending takes and minimizes conflicts.

Pending takes are first assigned greedily to the elements that must be removed, earliest deadline first. If that gives
no linearization, the problem is relaxed so that pending takes may remove any number of elements. A conflict in the
relaxed problem refutes the history; otherwise it is left undecided.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from itertools import chain
from typing import NamedTuple

from msgspec.structs import replace

from ..operations import Core, Linearization, Operations
from .conflict import Conflict
from .contents import LOOK, Contents, DuplicateElement, ElementConflict
from .minimal_core import minimal_core
from .moments import Window


class Discipline(NamedTuple):
    """The parts of the algorithm that depend on the kind of container.

    Attributes:
        order: Returns a linearization, or raises `Conflict`.
        deadlines: Returns for each element the moment by which other results require it to be removed.
        evidence: Returns the operations that impose the given (deadline, element) pairs.
    """

    order: Callable[[Contents], list[int]]
    deadlines: Callable[[Contents], Sequence[int]]
    evidence: Callable[[Contents, Sequence[tuple[int, int]]], Iterable[int]]


def completing_operations(contents: Contents, deadlines: Sequence[tuple[int, int]]) -> Iterable[int]:
    """Return the operation that completes at each deadline, for containers in which one operation imposes it."""
    return [contents.moments.ends[deadline] for deadline, _ in deadlines]


def decide(discipline: Discipline, operations: Operations) -> Linearization | Core | None:
    """Return a linearization or a core for a container, or None if the history is undecided."""
    try:
        contents = Contents(operations)
        order = _order(discipline, contents)
    except ElementConflict as error:
        return error.core
    except DuplicateElement:
        return None
    except Conflict as conflict:
        return _minimize(discipline, operations, contents, conflict)
    return None if order is None else Linearization(order)


def _order(discipline: Discipline, contents: Contents) -> list[int] | None:
    """Return a linearization, or None if it is unclear which elements the pending takes removed."""
    if not contents.pending_takes:
        return discipline.order(contents)
    _assign_pending_takes(discipline, contents)
    with suppress(Conflict):
        return discipline.order(contents)
    _relax_pending_takes(contents)
    discipline.order(contents)
    return None


def _assign_pending_takes(discipline: Discipline, contents: Contents) -> None:
    """Assign pending takes to the elements that must be removed, the earliest take to the earliest deadline."""
    moments, deadline_of = contents.moments, discipline.deadlines(contents)
    remaining = (each for each, element in enumerate(contents.elements) if element.taker is None)
    deadlines = sorted((deadline_of[each], each) for each in remaining if deadline_of[each] < moments.last)
    for at, (moment, _) in enumerate(deadlines):
        if at == len(contents.pending_takes) or moments.windows[contents.pending_takes[at]].first > moment:
            late = deadlines[: at + 1]
            raise Conflict([*(contents.elements[each].adder for _, each in late), *discipline.evidence(contents, late)])
    for (_, each), taker in zip(deadlines, contents.pending_takes, strict=False):
        contents.take(contents.elements[each], taker, moments.windows[taker])


def _relax_pending_takes(contents: Contents) -> None:
    """Allow every remaining element to be removed at any time after the first pending take began."""
    window = Window(contents.moments.windows[contents.pending_takes[0]].first, contents.moments.never)
    for element in contents.elements:
        if element.taken.last >= contents.moments.last:
            contents.take(element, None, window)


def _minimize(discipline: Discipline, operations: Operations, contents: Contents, conflict: Conflict) -> Core:
    """Shrink a conflict to a minimal core, first by whole elements and then by peeks."""

    def is_refuted(core: Iterable[int]) -> bool:
        try:
            part = Contents(_only(operations, sorted({*core, *contents.pending_takes})))
            _order(discipline, part)
        except Conflict:
            return True
        return False

    elements = sorted({each for each in map(contents.element_index, conflict.operations) if each is not None})
    groups = [contents.operations_on(contents.elements[each]) for each in elements]
    groups += [[each] for each in conflict.operations if contents.element_index(each) is None]
    core = list(chain(*minimal_core(groups, lambda subset: is_refuted(chain(*subset)))))
    looks = [each for each in core if operations.kind[each] == LOOK]
    others = [each for each in core if operations.kind[each] != LOOK]
    looks = minimal_core(looks, lambda subset: is_refuted([*subset, *others]))
    return Core(sorted({*looks, *others}))


def _only(operations: Operations, numbers: Sequence[int]) -> Operations:
    columns = {name: getattr(operations, name) for name in ("kind", "first", "second", "result", "began", "ended")}
    return replace(operations, **{name: [column[each] for each in numbers] for name, column in columns.items()})
