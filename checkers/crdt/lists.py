"""Lists that many people edit: the strong list specification.

Attiya et al., Specification and Complexity of Collaborative Text Editing, 2016, section 3. What an operation returns holds
the elements inserted among what it saw, but for those deleted among it (clause 1a); all lists together fit into one order of
all elements, deleted ones included (1b); and an insertion at an index returns a list with its element there, or at the end
where the list is shorter (1c).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Container, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple, TypeAlias

from ...histories.values import Value, identity, to_json
from ..graphs import Edge, topological
from ..verdict import Anomaly, Objection, Refuted, Undecided, Verdict, finding_of
from .execution import CrdtExecution, LocalOperation
from .judging import OfReads, elements_of, no_collection
from .places import Before, GaveUp, Place, fewest, order_of

Edges: TypeAlias = dict[Hashable, dict[Hashable, LocalOperation]]
"""From an element to those that stand right after it in a read, with the first such read."""


@dataclass(frozen=True, kw_only=True)
class StrongList(OfReads):
    """Every element is inserted once, and has a value of its own. O(updates for each read + size of all reads).

    An update may have a list as its result: the one after it, as its replica returned it. Otherwise the list after an
    insertion is that of a read that saw it, what it had seen, and no more. Where there is none, either, an order of all
    elements is looked for in which the insertion is in its place, and the verdict is undecided when that takes too long.

    Attributes:
        insert, delete: the actions. Their argument is the element; the key of an insertion is the index where it goes, from
            0 on, and any other key says nothing.
    """

    insert: str = "insert"
    delete: str = "delete"
    name = "strong-list"

    def doubt(self, execution: CrdtExecution) -> str:
        """Elements have to be told apart."""
        inserted: dict[Hashable, LocalOperation] = {}
        for each in execution.updates(self.insert):
            other = inserted.setdefault(identity(each.argument), each)
            if other is not each:
                return f"not applicable: {other} and {each} insert the same element"
        return ""

    def reads(self, execution: CrdtExecution) -> Iterator[LocalOperation]:
        """All operations that returned a list. An update saw itself, too."""
        yield from execution.reads(self.read)
        for update in execution.updates(self.insert, self.delete):
            if isinstance(update.result, tuple):
                yield replace(update, visible=update.visible | {update.id})

    def check(self, execution: CrdtExecution, /) -> Verdict:
        """The verdict: what each list shows, whether it has what was inserted in its place, and whether one order suits all."""
        verdict = super().check(execution)
        if isinstance(verdict, Refuted | Undecided):
            return verdict
        lists = list(self.reads(execution))
        edges = _edges(lists)
        placed = list(self._placed(execution, lists))
        found = next(filter(None, map(_misplaced, placed)), None) or _cyclic(edges)
        order: Sequence[Hashable] | None = None
        if found is None:
            places = list(self._places(execution, placed, shown=edges))
            before = [Before(one, other, read) for one, others in edges.items() for other, read in others.items()]
            try:
                order = order_of([*before, *places]) if places else tuple(topological(edges)[0])
            except GaveUp:
                return Undecided(
                    "there are too many orders of the elements to try whether one suits all insertions",
                    **finding_of(verdict),
                )
            if order is None:
                found = _contradiction(fewest([*before, *places]), execution)
        if found is not None:
            return Refuted(found, **finding_of(verdict))
        return replace(verdict, witness=order)

    def look(self, execution: CrdtExecution, read: LocalOperation) -> Objection:
        """What there is to say against the elements of a list."""
        result = elements_of(read)
        if result is None:
            return no_collection(read)
        inserted, deleted = self._changes(execution, read)
        shown: dict[Hashable, Value] = {}
        for value in result:
            element = identity(value)
            if element in shown:
                return _wrong("repeated-element", read, f"It shows {to_json(value)} twice")
            shown[element] = value
            if element not in inserted:
                return _wrong("extra-element", read, f"It shows {to_json(value)}, and saw no insertion of it")
            if element in deleted and not deleted[element].is_pending:
                return _wrong("extra-element", read, f"It shows {to_json(value)}, and saw {deleted[element]}")
        due = (
            inserted[each]
            for each in inserted
            if each not in shown and each not in deleted and not inserted[each].is_pending
        )
        missing = next(due, None)
        if missing is None:
            return None
        told = f"It saw {missing}"
        return _wrong("missing-element", read, told, "It saw no deletion of that, and does not show it")

    def _changes(
        self, execution: CrdtExecution, read: LocalOperation
    ) -> tuple[Mapping[Hashable, LocalOperation], Mapping[Hashable, LocalOperation]]:
        """By element, the insertions and deletions that an operation saw; of several deletions one that is not pending."""
        inserted = {identity(each.argument): each for each in execution.seen_by(read, self.insert)}
        deletions = sorted(execution.seen_by(read, self.delete), key=lambda each: not each.is_pending)
        return inserted, {identity(each.argument): each for each in deletions}

    def _placed(self, execution: CrdtExecution, lists: Sequence[LocalOperation]) -> Iterator[_Placed]:
        """The insertions that say where they went."""
        by_what_they_saw = {each.visible: each for each in reversed(lists)}
        for insertion in execution.updates(self.insert):
            if type(insertion.key) is int and insertion.key >= 0:
                yield _Placed(insertion, insertion.key, _after(insertion, by_what_they_saw, execution))

    def _places(
        self, execution: CrdtExecution, placed: Sequence[_Placed], *, shown: Container[Hashable]
    ) -> Iterator[Place]:
        """Where insertions went of which nobody saw the list; not those that may never have taken effect."""
        for insertion, index, after in placed:
            element = identity(insertion.argument)
            if after is None and (element in shown or not insertion.is_pending):
                inserted, deleted = self._changes(execution, insertion)
                there = [each for each in inserted if each not in deleted or deleted[each].is_pending]
                perhaps = tuple(each for each in there if each in deleted or inserted[each].is_pending)
                others = tuple(each for each in there if each not in deleted and not inserted[each].is_pending)
                yield Place(element, others, perhaps, index, insertion)


class _Placed(NamedTuple):
    """An insertion, the index where it put its element, and what returned the list as it was right after it, if anything did."""

    insertion: LocalOperation
    at: int
    after: LocalOperation | None


def _after(
    insertion: LocalOperation, lists: Mapping[frozenset[Hashable], LocalOperation], execution: CrdtExecution
) -> LocalOperation | None:
    """The insertion itself, or a read that saw the same."""
    if isinstance(insertion.result, tuple):
        return insertion
    if insertion.is_pending or any(execution.by_id[name].is_pending for name in insertion.visible):
        return None  # the read may show something else
    return lists.get(insertion.visible | {insertion.id})


def _misplaced(placed: _Placed) -> Anomaly | None:
    """What there is to say against an insertion after which its element stands elsewhere."""
    insertion, index, after = placed
    elements = [identity(value) for value in (elements_of(after) if after else None) or ()]
    element = identity(insertion.argument)
    if after is None or element not in elements or elements.index(element) == min(index, len(elements) - 1):
        return None
    where = f"at {index}" if index < len(elements) else "at the end"
    told = f"So {to_json(insertion.argument)} has to stand {where}, and it stands at {elements.index(element)}"
    seen = () if after.id == insertion.id else (f"{after} saw that, and all that it had seen, and no more",)
    return _wrong("misplaced-element", insertion, *seen, told)


def _wrong(kind: str, read: LocalOperation, *lines: str) -> Anomaly:
    return Anomaly(kind=kind, story=(f"{read}", *lines))


def _edges(lists: Sequence[LocalOperation]) -> Edges:
    edges: Edges = {}
    for each in lists:
        elements = [identity(value) for value in elements_of(each) or ()]
        for element in elements:
            edges.setdefault(element, {})
        for one, other in pairwise(elements):
            edges[one].setdefault(other, each)
    return edges


def _shortest_cycle(edges: Edges) -> list[Hashable]:
    """A shortest cycle through the first element that stands on one; empty when there is none."""
    _, cyclic = topological(edges)
    for start in cyclic:
        came: dict[Hashable, Hashable] = {}
        queue = deque([start])
        while queue and start not in came:
            element = queue.popleft()
            for other in edges[element]:
                if other not in came:
                    came[other] = element
                    queue.append(other)
        if start in came:
            cycle = [start]
            while came[cycle[-1]] != start:
                cycle.append(came[cycle[-1]])
            return [start, *reversed(cycle[1:])]
    return []


def _cyclic(edges: Edges) -> Anomaly | None:
    """Elements that cannot be put in order, whatever was inserted where."""
    cycle = _shortest_cycle(edges)
    if not cycle:
        return None
    steps = []
    for one, other in zip(cycle, [*cycle[1:], cycle[0]], strict=True):
        read = edges[one][other]
        first, second = (_value(element, read) for element in (one, other))
        steps.append(Edge(one, other, "before", f"{first} stands before {second} in {read}"))
    lines = [step.reason[0].upper() + step.reason[1:] for step in steps]
    return Anomaly("cyclic-order", (*lines, "No order of the elements suits these reads"), edges=tuple(steps))


def _contradiction(facts: Sequence[Before | Place], execution: CrdtExecution) -> Anomaly:
    """What reads show and where insertions went, where these do not go together."""
    values = {identity(each.argument): to_json(each.argument) for each in execution.operations}
    lines = []
    for fact in facts:
        if isinstance(fact, Before):
            lines.append(f"{values[fact.one]} stands before {values[fact.other]} in {fact.read}")
        else:
            lines.append(_told(fact, values))
    return Anomaly(
        kind="misplaced-element", story=(*lines, "No order of the elements has every insertion in its place")
    )


def _told(place: Place, values: Mapping[Hashable, str]) -> str:
    """Where an insertion went, as something that an order must have."""
    others = ", ".join(values[each] for each in place.others) or "nothing"
    perhaps = f" (and perhaps {', '.join(values[each] for each in place.perhaps)})" if place.perhaps else ""
    size = len(place.others) + len(place.perhaps)
    count = "all" if place.at >= size else str(place.at or "none")
    went = f"{place.insertion} went into a list of {others}{perhaps}"
    return f"{went}: {count} of them before {values[place.element]}" if size else went


def _value(element: Hashable, read: LocalOperation) -> str:
    """An element as a read showed it."""
    shown = read.result if isinstance(read.result, tuple) else ()
    return next(to_json(value) for value in shown if identity(value) == element)
