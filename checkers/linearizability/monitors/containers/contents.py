"""What the answers tell of each element: `ADD` puts one in, `TAKE` takes one out, `LOOK` shows one and leaves it there.

The last two answer null where there is none. No element is added twice, so that an answer tells which one was meant. All that is
known of an element are the windows in which it came and went. It is certainly inside between them: after the last moment of
the one, before the first of the other.
"""

from __future__ import annotations

from collections.abc import Iterator

import msgspec

from ..operations import NULL, Core, Operations
from .moments import Moments, Window

ADD, TAKE, LOOK = range(3)


class ElementClash(Exception):  # it is no error: it is what was looked for
    """Answers about one element that contradict each other.

    Attributes:
        core: those operations.
    """

    def __init__(self, *operations: int) -> None:
        self.core = Core(sorted(set(operations)))


class Repeated(Exception):  # it is no error: the search decides instead
    """An element was added twice, or it is null."""


class Element(msgspec.Struct):
    """What is known of an element.

    Attributes:
        adder, taker: the operation that added it, and the one that took it; None where nobody is known to have.
        rank: what was given with it: in a priority queue lower ones go first.
        added, taken: when that may have happened.
        seen: the moment by which somebody has seen it, be it to take it.
        looks: the operations that looked at it, in the order in which they began.
    """

    adder: int
    taker: int | None
    rank: int
    added: Window
    taken: Window
    seen: int
    looks: list[int]


class Contents:
    """What the answers tell.

    Attributes:
        moments: the moments of the operations.
        elements: in the order in which their additions began.
        vain: operations that found nothing.
        unheard: operations that may have taken something: nobody heard the answer.

    Raises:
        ElementClash: some of them cannot all be true of one element.
        Repeated: they do not tell it.
    """

    def __init__(self, operations: Operations) -> None:
        self.moments = Moments(operations)
        self.vain: list[int] = []
        self.unheard: list[int] = []
        self._operations = operations
        self._element_of: dict[int, int] = {}
        self.elements = [self._added(each) for each, deed in enumerate(operations.deed) if deed == ADD]
        for each, deed in enumerate(operations.deed):
            if deed != ADD:
                self._answered(each, deed)
        for element in self.elements:
            self.take(element, element.taker, element.taken)
            self._check(element)

    def take(self, element: Element, taker: int | None, taken: Window) -> None:
        """Say who took an element, and when; then it came before anybody saw it, and went when nobody would see it any more."""
        looks = [self.moments.windows[look] for look in element.looks]
        last_look = looks[-1].first if looks else 0
        element.taker = taker
        element.seen = min([taken.last, *(look.last for look in looks)])
        element.added = Window(element.added.first, min(element.added.last, element.seen))
        element.taken = Window(max(taken.first, last_look, element.added.first), taken.last)

    def story(self, element: Element) -> list[int]:
        """All operations on an element."""
        return [element.adder, *(show for show, _ in self.shows(element))]

    def shows(self, element: Element) -> Iterator[tuple[int, Window]]:
        """The operations that show an element, the one that takes it last, each with the moments at which it is there for them."""
        for look in element.looks:
            first, last = self.moments.windows[look]
            yield look, Window(max(first, element.added.first), min(last, element.taken.last))
        if element.taker is not None:
            yield element.taker, element.taken

    def about(self, operation: int) -> int | None:
        """The number of the element that an operation adds, takes or shows."""
        is_add = self._operations.deed[operation] == ADD
        return self._element_of.get((self._operations.first if is_add else self._operations.answer)[operation])

    def _added(self, adder: int) -> Element:
        operations, never = self._operations, self.moments.never
        if not operations.is_pending(adder) and operations.answer[adder] != NULL:
            raise ElementClash(adder)
        value = operations.first[adder]
        if value == NULL or value in self._element_of:
            raise Repeated
        self._element_of[value] = len(self._element_of)
        window = self.moments.windows[adder]
        return Element(adder, None, operations.second[adder], window, Window(never, never), never, [])

    def _answered(self, each: int, deed: int) -> None:
        answer = self._operations.answer[each]
        if self._operations.is_pending(each):
            if deed == TAKE:
                self.unheard.append(each)
        elif answer == NULL:
            self.vain.append(each)
        elif answer not in self._element_of:
            raise ElementClash(each)
        elif deed == LOOK:
            self.elements[self._element_of[answer]].looks.append(each)
        else:
            element = self.elements[self._element_of[answer]]
            if element.taker is not None:
                raise ElementClash(element.adder, element.taker, each)
            element.taker, element.taken = each, self.moments.windows[each]

    def _check(self, element: Element) -> None:
        """Nobody saw it before it came, or after it had gone."""
        if element.taken.first > element.taken.last:
            assert element.taker is not None
            raise ElementClash(element.adder, element.taker, *element.looks[-1:])
        if element.seen < element.added.first:
            raise ElementClash(element.adder, self.moments.ends[element.seen])
