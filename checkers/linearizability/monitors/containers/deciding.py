"""What decides all containers: an order as long as every take was answered, and what those may have taken that were not."""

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
    """A kind of container.

    Attributes:
        order: an order that explains every answer; it raises a Clash where something contradicts itself.
        due: for each element the moment by which it must have gone, as far as others show it.
        because: the operations that show that, given such moments with their elements.
    """

    order: Callable[[Contents], list[int]]
    due: Callable[[Contents], Sequence[int]]
    because: Callable[[Contents, Sequence[tuple[int, int]]], Iterable[int]]


def of_one(contents: Contents, dues: Sequence[tuple[int, int]]) -> Iterable[int]:
    """An element has to go where one other operation shows something else: the one that ends right then."""
    return [contents.moments.ends[due] for due, _ in dues]


def decide(kind: Discipline, operations: Operations) -> Linearization | Core | None:
    """What is to be said of the operations on such a container."""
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
    """An order, or none where nobody can say what was taken by those whose answer got lost."""
    if not contents.unheard:
        return kind.order(contents)
    _taken_in_time(kind, contents)
    with suppress(Clash):
        return kind.order(contents)
    _taken_at_will(contents)
    kind.order(contents)
    return None


def _taken_in_time(kind: Discipline, contents: Contents) -> None:
    """Let those whose answer nobody heard take what had to go, the earliest of them what had to go first."""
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
    """Let everything go that stayed, as if each of those whose answer nobody heard could take as much as it likes."""
    window = Window(contents.moments.windows[contents.unheard[0]].first, contents.moments.never)
    for element in contents.elements:
        if element.taken.last >= contents.moments.last:
            contents.take(element, None, window)


def _refusal(kind: Discipline, operations: Operations, contents: Contents, clash: Clash) -> Core:
    """As little of what contradicts itself as does so."""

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
    """The operations of these numbers alone, in their order."""
    columns = {name: getattr(operations, name) for name in ("deed", "first", "second", "answer", "began", "ended")}
    return replace(operations, **{name: [column[each] for each in numbers] for name, column in columns.items()})
