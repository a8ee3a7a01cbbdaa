"""Counts the elements that are certainly present at each moment, as elements are removed one by one."""

from __future__ import annotations

from typing import Final

TAKEN: Final = 2**30
"""The depth given to a moment that was already taken, larger than any real depth."""


class DepthTree:
    """A segment tree over moments. Node n has the children 2n and 2n + 1, and the second half are the leaves."""

    def __init__(self, never: int) -> None:
        self._size = 1 << (never - 1).bit_length()
        self._minimum = [0] * (2 * self._size)  # the minimum depth below each node, ignoring its ancestors
        self._delta = [0] * (2 * self._size)  # what each node adds to the depth of its whole range
        self._sum = [0] * (2 * self._size)  # what it adds to the sum of element indices

    def count(self, element: int, times: int, after: int, before: int) -> None:
        """Add an element (`times` is 1) or remove it (-1) at all moments strictly between `after` and `before`."""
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
            self._update_ancestors(moment)

    def take(self, depth: int) -> tuple[int, int] | None:
        """Take the first moment at `depth`, if that is the minimum. Return it and the sum of its element indices."""
        if self._minimum[1] != depth:
            return None
        node, elements = 1, self._sum[1]
        while node < self._size:
            is_left = self._minimum[2 * node] + self._delta[node] == self._minimum[node]
            node = 2 * node + (not is_left)
            elements += self._sum[node]
        self._minimum[node] = TAKEN
        self._update_ancestors(node)
        return node - self._size, elements

    def _add(self, node: int, element: int, times: int) -> None:
        self._minimum[node] += times
        self._delta[node] += times
        self._sum[node] += times * element

    def _update_ancestors(self, node: int) -> None:
        while node > 1:
            node //= 2
            self._minimum[node] = min(self._minimum[2 * node], self._minimum[2 * node + 1]) + self._delta[node]
