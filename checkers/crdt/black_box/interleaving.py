"""Interleaving: an element of a concurrent insertion ends up inside a run of elements that one replica typed.

Source: Weidner and Kleppmann, "The Art of the Fugue: Minimizing Interleaving in Collaborative Text Editing" (2023).

A run is a chain of links. Two elements are linked if they are adjacent in one insertion, or if a replica inserted the
second right after the first (forward), or at the same place right before it (backward), in consecutive edits. No
element that is concurrent with both may separate them.

A deleted element is invisible but may still have a place, and a library may insert on either side of it. So there is no
link between two edits if a deletion may have arrived in between.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from itertools import pairwise
from operator import itemgetter
from typing import Any, TypeAlias, cast

from ...grouping import group_by
from ...verdict import Anomaly
from .explain import explain, name, show
from .lists import List
from .run import Edit, Read

Link: TypeAlias = tuple[Hashable, Hashable]
"""The keys of two linked elements, in list order."""


class Runs:
    """The runs that were typed into a list or a text."""

    def __init__(self, sequence: List, *, backward: bool) -> None:
        self._sequence = sequence
        self._insertions = {key: sequence.insertions[number] for key, number in sequence.numbers.items()}
        self._links = list(self._find_links(backward=backward))

    def _find_links(self, *, backward: bool) -> Iterator[Link]:
        run, keys_of = self._sequence.run, self._sequence.keys
        deletions = run.with_action("delete")
        latest: dict[int, Edit] = {}
        for edit in run.edits:
            previous, latest[edit.before.start] = latest.get(edit.before.start), edit
            if edit.action != "insert" or not edit.argument:
                continue
            keys = keys_of(edit.argument)
            yield from pairwise(keys)
            if previous is None or previous.after is None or previous.action != "insert" or not previous.argument:
                continue
            if edit.before is not previous.after and deletions & edit.before.upper & ~previous.before.lower:
                continue
            index: Any = edit.key
            shown, typed = keys_of(edit.before.value), keys_of(previous.argument)
            if 0 < index <= len(shown) and shown[index - 1] == typed[-1]:
                yield typed[-1], keys[0]
            elif backward and index < len(shown) and shown[index] == typed[0] and self._is_same_place(previous, edit):
                yield keys[-1], typed[0]

    def _is_same_place(self, *insertions: Edit) -> bool:
        """Return whether the insertions were all made after the same element, or all at the start."""
        return len({self._sequence.keys(each.before.value)[: cast("int", each.key)][-1:] for each in insertions}) == 1

    def count_meetings(self) -> int:
        """Return the number of places at which a value shows a run next to a concurrent insertion."""
        partners = {one: other for link in self._links for one, other in (link, link[::-1])}
        return sum(
            any(
                one in partners and self._is_concurrent(other, (one, partners[one]))
                for one, other in (pair, pair[::-1])
            )
            for pair in self._sequence.neighbors
        )

    def check(self) -> Anomaly | None:
        """Return the first value in which a concurrent element separates two linked ones."""
        followers = group_by(self._sequence.neighbors, itemgetter(0))
        links = [link for link in self._links if any(pair != link for pair in followers.get(link[0], ()))]
        for keys, read in self._sequence.distinct.items() if links else ():
            places = dict(zip(keys, range(len(keys)), strict=True))
            for link in links:
                for key in keys[places.get(link[0], len(keys)) + 1 : places.get(link[1], 0)]:
                    if self._is_concurrent(key, link):
                        return self._interleaved(read, key, link)
        return None

    def _is_concurrent(self, key: Hashable, link: Link) -> bool:
        """Return whether an element was certainly inserted concurrently with both linked ones."""
        edit = self._insertions.get(key)
        if edit is None:
            return False
        one, other = self._insertions[link[0]], self._insertions[link[1]]
        linked = one.bit | other.bit
        return not (edit.bit | edit.before.upper) & linked and not edit.bit & (one.before.upper | other.before.upper)

    def _interleaved(self, read: Read, key: Hashable, link: Link) -> Anomaly:
        sequence = self._sequence
        between, first, second = (show(sequence.values[sequence.numbers[each]]) for each in (key, *link))
        edit, one, other = (self._insertions[each] for each in (key, *link))
        headline = f"{read.node} must not show {between} between {first} and {second}; it shows {show(read.value)}."
        because = f"{one.before.node} typed {first} and {second} as one run, concurrently with {name(edit)}."
        return explain(sequence.run, "interleaved-runs", headline, [read], edit.bit | one.bit | other.bit, because)
