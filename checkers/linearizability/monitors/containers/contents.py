"""The lifetime of each element of a container, derived from the results.

`ADD` inserts an element, `TAKE` removes one, and `LOOK` returns one without removing it. The last two return null if
the container is empty. Each element is added at most once, so a result identifies its add. An element has one window
for its insertion and one for its removal, and is certainly present strictly between the two.
"""

from __future__ import annotations

from collections.abc import Iterator

import msgspec

from ..operations import NULL, Core, Operations
from .moments import Moments, Window

ADD, TAKE, LOOK = range(3)


class ElementConflict(Exception):  # a result, not an error
    """Raised if the results about one element contradict each other. `core` holds those operations."""

    def __init__(self, *operations: int) -> None:
        self.core = Core(sorted(set(operations)))


class DuplicateElement(Exception):  # not an error: the search takes over
    """Raised if an element is null or is added twice."""


class Element(msgspec.Struct):
    """The operations on one element, and its lifetime.

    Attributes:
        adder: The operation that added it.
        taker: The operation that removed it, or None if none is known.
        rank: Its priority. A priority queue returns lower ranks first.
        added: The window in which it can have been added.
        taken: The window in which it can have been removed.
        seen: The moment by which a take or peek has certainly observed it.
        looks: The peeks that returned it, in invocation order.
    """

    adder: int
    taker: int | None
    rank: int
    added: Window
    taken: Window
    seen: int
    looks: list[int]


class Contents:
    """The operations on a container, grouped by element.

    Attributes:
        moments: The time scale, and the window of each operation.
        elements: The elements, in the invocation order of their adds.
        empty_takes: The takes and peeks that found the container empty.
        pending_takes: The pending takes, each of which may have removed an element.

    Raises:
        ElementConflict: The results about one element contradict each other.
        DuplicateElement: An element is null or is added twice.
    """

    def __init__(self, operations: Operations) -> None:
        self.moments = Moments(operations)
        self.empty_takes: list[int] = []
        self.pending_takes: list[int] = []
        self._operations = operations
        self._element_of: dict[int, int] = {}
        self.elements = [self._new_element(each) for each, kind in enumerate(operations.kind) if kind == ADD]
        for each, kind in enumerate(operations.kind):
            if kind != ADD:
                self._record_result(each, kind)
        for element in self.elements:
            self.take(element, element.taker, element.taken)
            self._check(element)

    def take(self, element: Element, taker: int | None, taken: Window) -> None:
        """Record an element's removal, and narrow its windows: it is added before and removed after every peek."""
        looks = [self.moments.windows[look] for look in element.looks]
        last_look = looks[-1].first if looks else 0
        element.taker = taker
        element.seen = min([taken.last, *(look.last for look in looks)])
        element.added = Window(element.added.first, min(element.added.last, element.seen))
        element.taken = Window(max(taken.first, last_look, element.added.first), taken.last)

    def operations_on(self, element: Element) -> list[int]:
        return [element.adder, *(observer for observer, _ in self.observations(element))]

    def observations(self, element: Element) -> Iterator[tuple[int, Window]]:
        """Yield an element's peeks and then its take, each with the window in which it can observe the element."""
        for look in element.looks:
            first, last = self.moments.windows[look]
            yield look, Window(max(first, element.added.first), min(last, element.taken.last))
        if element.taker is not None:
            yield element.taker, element.taken

    def element_index(self, operation: int) -> int | None:
        """Return the index of the element that an operation adds or returns, if any."""
        is_add = self._operations.kind[operation] == ADD
        return self._element_of.get((self._operations.first if is_add else self._operations.result)[operation])

    def _new_element(self, adder: int) -> Element:
        operations, never = self._operations, self.moments.never
        if not operations.is_pending(adder) and operations.result[adder] != NULL:
            raise ElementConflict(adder)
        value = operations.first[adder]
        if value == NULL or value in self._element_of:
            raise DuplicateElement
        self._element_of[value] = len(self._element_of)
        window = self.moments.windows[adder]
        return Element(adder, None, operations.second[adder], window, Window(never, never), never, [])

    def _record_result(self, each: int, kind: int) -> None:
        result = self._operations.result[each]
        if self._operations.is_pending(each):
            if kind == TAKE:
                self.pending_takes.append(each)
        elif result == NULL:
            self.empty_takes.append(each)
        elif result not in self._element_of:
            raise ElementConflict(each)
        elif kind == LOOK:
            self.elements[self._element_of[result]].looks.append(each)
        else:
            element = self.elements[self._element_of[result]]
            if element.taker is not None:
                raise ElementConflict(element.adder, element.taker, each)
            element.taker, element.taken = each, self.moments.windows[each]

    def _check(self, element: Element) -> None:
        """Check that an element was not observed before its insertion or after its removal."""
        if element.taken.first > element.taken.last:
            assert element.taker is not None
            raise ElementConflict(element.adder, element.taker, *element.looks[-1:])
        if element.seen < element.added.first:
            raise ElementConflict(element.adder, self.moments.ends[element.seen])
