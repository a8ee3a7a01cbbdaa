"""Orders the elements of a stack from the bottom up."""

from __future__ import annotations

from collections.abc import Sequence

from .conflict import Conflict
from .contents import Contents
from .depth import DepthTree
from .waiting import WindowTree


class Pile:
    """The state of the bottom-up ordering of stack elements, which are identified by index.

    Attributes:
        moments: The moment at which each operation takes effect.
    """

    def __init__(self, contents: Contents, elements: Sequence[int]) -> None:
        self._contents, self._elements = contents, elements
        self.moments: dict[int, int] = {}
        observations = {each: list(contents.observations(contents.elements[each])) for each in elements}
        operations = [(window, observer, each) for each in elements for observer, window in observations[each]]
        operations += [(contents.elements[each].added, contents.elements[each].adder, each) for each in elements]
        operations.sort(key=lambda operation: (operation[0].first, operation[1]))
        self._all = range(len(operations))
        self._looks: dict[int, range] = {}
        for each in elements:
            looks = observations[each][: len(contents.elements[each].looks)]
            self._looks[each] = range(len(operations), len(operations) + len(looks))
            operations += [(window, observer, each) for observer, window in looks]
        self._operations = [(operation, element) for _, operation, element in operations]
        self._waiting = WindowTree([window for window, _, _ in operations])
        self._unassigned = {
            each: 1 + len(observations[each]) for each in elements
        }  # the number of operations without a moment
        self._alone: dict[int, list[int]] = {each: [] for each in elements}  # moments at which it is the only element
        self._depth = DepthTree(contents.moments.never)
        for each in elements:
            self._count(each, 1)

    def order(self) -> list[int]:
        """Return the elements bottom-up, each followed directly by those on top of it.

        Raises:
            Conflict: None of the remaining elements can be at the bottom.
        """
        order: list[int] = []
        uncovered: list[int] = []
        ready: list[int] = []
        while len(order) < len(self._elements):
            while entry := (uncovered.pop(), 0) if uncovered else self._depth.take(0):
                self._assign(self._all, entry[0], ready)
            if not ready:
                entry = self._depth.take(1)
                if entry is None:
                    remaining = (each for each in self._elements if self._unassigned[each])
                    raise Conflict.between(*(self._contents.elements[each] for each in remaining))
                moment, element = entry
                self._alone[element].append(moment)
                self._assign(self._looks[element], moment, ready)
            if ready:
                order.append(element := ready.pop())
                self._count(element, -1)
                uncovered += self._alone[element]
        return order

    def _assign(self, among: range, moment: int, ready: list[int]) -> None:
        """Assign `moment` to each operation in `among` that allows it. Append fully assigned elements to `ready`."""
        while (index := self._waiting.take(among, moment)) is not None:
            operation, element = self._operations[index]
            if operation not in self.moments:
                self.moments[operation] = moment
                self._unassigned[element] -= 1
                if not self._unassigned[element]:
                    ready.append(element)

    def _count(self, element: int, times: int) -> None:
        lifetime = self._contents.elements[element]
        self._depth.count(element, times, lifetime.added.last, lifetime.taken.first)
