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
from .clash import Clash
from .contents import LOOK, Contents, ElementClash, Repeated
from .least import least
from .moments import Window


class Discipline(NamedTuple):
    """The parts of the algorithm that depend on the kind of container.

    Attributes:
        order: Returns a linearization, or raises `Conflict`.
        deadlines: Returns for each element the moment by which other results require it to be removed.
        evidence: Returns the operations that impose the given (deadline, element) pairs.
    """

    order: Callable[[Contents], list[int]]
    due: Callable[[Contents], Sequence[int]]
    because: Callable[[Contents, Sequence[tuple[int, int]]], Iterable[int]]


def of_one(contents: Contents, dues: Sequence[tuple[int, int]]) -> Iterable[int]:
    """Return the operation that completes at each deadline, for containers in which one operation imposes it."""
    return [contents.moments.ends[due] for due, _ in dues]


def decide(kind: Discipline, operations: Operations) -> Linearization | Core | None:
    """Return a linearization or a core for a container, or None if the history is undecided."""
    try:
        contents = Contents(operations)
        order = _order(kind, contents)
    except ElementClash as found:
        return found.core
    except Repeated:
        return None
    except Clash as clash:
        return _refusal(kind, operations, contents, clash)
    return None if order is None else Linearization(order)


def _order(kind: Discipline, contents: Contents) -> list[int] | None:
    """Return a linearization, or None if it is unclear which elements the pending takes removed."""
    if not contents.unheard:
        return kind.order(contents)
    _taken_in_time(kind, contents)
    with suppress(Clash):
        return kind.order(contents)
    _taken_at_will(contents)
    kind.order(contents)
    return None


def _taken_in_time(kind: Discipline, contents: Contents) -> None:
    """Assign pending takes to the elements that must be removed, the earliest take to the earliest deadline."""
    moments, due = contents.moments, kind.due(contents)
    stayed = (each for each, element in enumerate(contents.elements) if element.taker is None)
    dues = sorted((due[each], each) for each in stayed if due[each] < moments.last)
    for at, (moment, _) in enumerate(dues):
        if at == len(contents.unheard) or moments.windows[contents.unheard[at]].first > moment:
            late = dues[: at + 1]
            raise Clash([*(contents.elements[each].adder for _, each in late), *kind.because(contents, late)])
    for (_, each), taker in zip(dues, contents.unheard, strict=False):
        contents.take(contents.elements[each], taker, moments.windows[taker])


def _taken_at_will(contents: Contents) -> None:
    """Allow every remaining element to be removed at any time after the first pending take began."""
    window = Window(contents.moments.windows[contents.unheard[0]].first, contents.moments.never)
    for element in contents.elements:
        if element.taken.last >= contents.moments.last:
            contents.take(element, None, window)


def _refusal(kind: Discipline, operations: Operations, contents: Contents, clash: Clash) -> Core:
    """Shrink a conflict to a minimal core, first by whole elements and then by peeks."""

    def is_refused(core: Iterable[int]) -> bool:
        try:
            part = Contents(_only(operations, sorted({*core, *contents.unheard})))
            _order(kind, part)
        except Clash:
            return True
        return False

    elements = sorted({each for each in map(contents.about, clash.operations) if each is not None})
    stories = [contents.story(contents.elements[each]) for each in elements]
    stories += [[each] for each in clash.operations if contents.about(each) is None]
    core = list(chain(*least(stories, lambda some: is_refused(chain(*some)))))
    looks = [each for each in core if operations.deed[each] == LOOK]
    others = [each for each in core if operations.deed[each] != LOOK]
    looks = least(looks, lambda some: is_refused([*some, *others]))
    return Core(sorted({*looks, *others}))


def _only(operations: Operations, numbers: Sequence[int]) -> Operations:
    columns = {name: getattr(operations, name) for name in ("deed", "first", "second", "answer", "began", "ended")}
    return replace(operations, **{name: [column[each] for each in numbers] for name, column in columns.items()})
