"""How many elements are certainly inside at each moment, while they are left out one by one."""

from __future__ import annotations

from typing import Final

TAKEN: Final = 2**30
"""More than there can be: the depth of a moment that was taken."""


class Depth:
    """A segment tree over moments: node n is above 2n and 2n + 1, and the last half of the nodes are the moments."""

    def __init__(self, never: int) -> None:
        self._size = 1 << (never - 1).bit_length()
        self._least = [0] * (2 * self._size)  # the least depth in each node, as far as the nodes above it add nothing
        self._more = [0] * (2 * self._size)  # what each node adds to all in it: to the depth,
        self._sum = [0] * (2 * self._size)  # and to the sum of the elements that make it up

    def count(self, element: int, times: int, after: int, before: int) -> None:
        """Count an element once more, or once less, at all moments after one and before another."""
        left, right = self._size + after + 1, self._size + before
        if left >= right:
            return
        ends = left, right - 1
        while left < right:
            if left % 2:
                self._add(left, element, times)
                left += 1
            if right % 2:
                right -= 1
                self._add(right, element, times)
            left, right = left // 2, right // 2
        for moment in ends:
            self._settle(moment)

    def take(self, depth: int) -> tuple[int, int] | None:
        """Take the first moment of this depth, which has to be the least, and tell the sum of the elements there."""
        if self._least[1] != depth:
            return None
        node, elements = 1, self._sum[1]
        while node < self._size:
            is_left = self._least[2 * node] + self._more[node] == self._least[node]
            node = 2 * node + (not is_left)
            elements += self._sum[node]
        self._least[node] = TAKEN
        self._settle(node)
        return node - self._size, elements

    def _add(self, node: int, element: int, times: int) -> None:
        self._least[node] += times
        self._more[node] += times
        self._sum[node] += times * element

    def _settle(self, node: int) -> None:
        while node > 1:
            node //= 2
            self._least[node] = min(self._least[2 * node], self._least[2 * node + 1]) + self._more[node]
