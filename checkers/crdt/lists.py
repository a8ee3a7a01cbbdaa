"""The strong list specification for collaboratively edited lists.

Source: Attiya et al., "Specification and Complexity of Collaborative Text Editing" (2016), section 3.

- 1a: A returned list contains exactly the elements whose insertion is visible and whose deletion is not.
- 1b: All returned lists are consistent with one total order of all elements, including deleted ones.
- 1c: An insertion at an index returns a list with its element at that index, or last if the list is shorter.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple, TypeAlias

from ...histories.values import Value, identity, to_json
from ..graphs import Edge, topological_sort
from ..verdict import Anomaly, CheckResult, Refuted, Undecided, Verdict, finding_fields
from .cycles import shortest_cycle
from .execution import NOTHING, CrdtExecution, LocalOperation
from .specification import CrdtSpecification, elements_of, not_a_collection_reason

Edges: TypeAlias = dict[Hashable, dict[Hashable, LocalOperation]]
"""Maps an element to its immediate successors in reads, each with the first read that shows the pair."""


@dataclass(frozen=True, kw_only=True)
class StrongList(CrdtSpecification):
    """Checks the strong list specification.

    The list after an insertion is the insertion's own result, if it has one. Otherwise it is the result of a read that
    sees exactly the insertion and the updates visible to it. If there is no such read, the index cannot be checked,
    and an execution without another violation is undecided.

    Precondition: each element is inserted only once.

    Cost: O(updates) per read plus the total size of all reads.

    Attributes:
        insert: The action name of insertions. The argument is the element, and the key is its zero-based index. A key
            that is not a non-negative integer leaves the position unconstrained.
        delete: The action name of deletions. The argument is the element.
        may_hold_back: Whether a replica may hold a delivered update back until its dependencies arrive. If so, an update
            in `visible` counts as pending unless everything that it saw, directly or indirectly, is in `visible` too.
    """

    insert: str = "insert"
    delete: str = "delete"
    may_hold_back: bool = True
    name = "strong-list"

    def inapplicable_reason(self, execution: CrdtExecution) -> str:
        """Return a reason if two insertions have the same element."""
        inserted: dict[Hashable, LocalOperation] = {}
        for each in execution.updates(self.insert):
            other = inserted.setdefault(identity(each.argument), each)
            if other is not each:
                return f"not applicable: {other} and {each} insert the same element"
        return ""

    def reads(self, execution: CrdtExecution) -> Iterator[LocalOperation]:
        """Yield all operations that returned a list. An update is visible to itself."""
        yield from execution.reads(self.read)
        for update in execution.updates(self.insert, self.delete):
            if isinstance(update.result, tuple):
                yield replace(update, visible=update.visible | {update.id})

    def check(self, execution: CrdtExecution, /) -> Verdict:
        """Check the contents of each list, the position of each insertion, and that one element order fits all lists."""
        verdict = super().check(execution)
        if isinstance(verdict, Refuted | Undecided):
            return verdict
        lists = list(self.reads(execution))
        edges = _edges(lists)
        insertions = list(self._indexed_insertions(execution, lists))
        anomaly = next(filter(None, map(_check_position, insertions)), None) or _check_acyclic(edges)
        if anomaly is not None:
            return Refuted(anomaly, **finding_fields(verdict))
        for insertion, _, after in insertions:
            has_effect = not insertion.is_pending or identity(insertion.argument) in edges
            if after is None and has_effect and insertion.visible:  # any index suits an empty list
                reason = f"the index of {insertion} cannot be checked; record the list after each insertion"
                return Undecided(reason, **finding_fields(verdict))
        return replace(verdict, witness=tuple(topological_sort(edges)[0]))

    def check_read(self, execution: CrdtExecution, read: LocalOperation) -> CheckResult:
        """Check that the list contains exactly the visible, undeleted elements."""
        result = elements_of(read)
        if result is None:
            return not_a_collection_reason(read)
        inserted, deleted = self._visible_changes(execution, read)
        returned: dict[Hashable, Value] = {}
        for value in result:
            element = identity(value)
            if element in returned:
                return _anomaly("repeated-element", read, f"It returns {to_json(value)} twice")
            returned[element] = value
            if element not in inserted:
                return _anomaly("extra-element", read, f"It returns {to_json(value)}, but saw no insertion of it")
            if element in deleted and not deleted[element].is_pending:
                return _anomaly("extra-element", read, f"It returns {to_json(value)}, but saw {deleted[element]}")
        omitted = (
            inserted[each]
            for each in inserted
            if each not in returned and each not in deleted and not inserted[each].is_pending
        )
        missing = next(omitted, None)
        if missing is None:
            return None
        return _anomaly(
            "missing-element", read, f"It saw {missing}", "It saw no deletion of that element, but omits it"
        )

    def _visible_changes(
        self, execution: CrdtExecution, read: LocalOperation
    ) -> tuple[Mapping[Hashable, LocalOperation], Mapping[Hashable, LocalOperation]]:
        """Return the visible insertions and deletions by element, preferring a deletion that is not pending."""
        held_back = self._maybe_held_back(execution, read)
        updates = [
            replace(each, is_pending=True) if each.id in held_back else each
            for each in execution.seen_by(read, self.insert, self.delete)
        ]
        inserted = {identity(each.argument): each for each in updates if each.action == self.insert}
        deletions = sorted(
            (each for each in updates if each.action == self.delete), key=lambda each: not each.is_pending
        )
        return inserted, {identity(each.argument): each for each in deletions}

    def _maybe_held_back(self, execution: CrdtExecution, operation: LocalOperation) -> frozenset[Hashable]:
        """Return the visible updates that the replica may be holding back. It never holds back the operation itself."""
        if not self.may_hold_back:
            return NOTHING
        return execution.maybe_held_back(operation, self.insert, self.delete) - {operation.id}

    def _indexed_insertions(
        self, execution: CrdtExecution, lists: Sequence[LocalOperation]
    ) -> Iterator[_IndexedInsertion]:
        """Yield the insertions that specify an index."""
        by_visible = {each.visible: each for each in reversed(lists) if not self._maybe_held_back(execution, each)}
        for insertion in execution.updates(self.insert):
            if type(insertion.key) is int and insertion.key >= 0:
                yield _IndexedInsertion(insertion, insertion.key, _list_after(insertion, by_visible, execution))


class _IndexedInsertion(NamedTuple):
    """An insertion, its index, and the operation that returned the list right after it (None if there is none)."""

    insertion: LocalOperation
    at: int
    after: LocalOperation | None


def _list_after(
    insertion: LocalOperation, lists: Mapping[frozenset[Hashable], LocalOperation], execution: CrdtExecution
) -> LocalOperation | None:
    """Return the insertion if it returned a list, else a read that sees exactly it and its visible updates."""
    if isinstance(insertion.result, tuple):
        return insertion
    if insertion.is_pending or any(execution.by_id[name].is_pending for name in insertion.visible):
        return None  # a read may treat the pending updates differently
    return lists.get(insertion.visible | {insertion.id})


def _check_position(indexed: _IndexedInsertion) -> Anomaly | None:
    """Return an anomaly if the list after the insertion has its element at the wrong index."""
    insertion, index, after = indexed
    elements = [identity(value) for value in (elements_of(after) if after else None) or ()]
    element = identity(insertion.argument)
    if after is None or element not in elements or elements.index(element) == min(index, len(elements) - 1):
        return None
    where = f"at {index}" if index < len(elements) else "at the end"
    conclusion = f"So {to_json(insertion.argument)} must be {where}, but it is at {elements.index(element)}"
    observation = (
        () if after.id == insertion.id else (f"{after} saw exactly this insertion and the updates visible to it",)
    )
    return _anomaly("misplaced-element", insertion, *observation, conclusion)


def _anomaly(kind: str, read: LocalOperation, *lines: str) -> Anomaly:
    return Anomaly(kind=kind, explanation=(f"{read}", *lines))


def _edges(lists: Sequence[LocalOperation]) -> Edges:
    edges: Edges = {}
    for each in lists:
        elements = [identity(value) for value in elements_of(each) or ()]
        for element in elements:
            edges.setdefault(element, {})
        for one, other in pairwise(elements):
            edges[one].setdefault(other, each)
    return edges


def _check_acyclic(edges: Edges) -> Anomaly | None:
    """Return an anomaly if the reads order the elements cyclically."""
    cycle = shortest_cycle(edges)
    if not cycle:
        return None
    steps = []
    for one, other in zip(cycle, [*cycle[1:], cycle[0]], strict=True):
        read = edges[one][other]
        first, second = (_format_element(element, read) for element in (one, other))
        steps.append(Edge(one, other, "before", f"{first} precedes {second} in {read}"))
    lines = [step.reason[0].upper() + step.reason[1:] for step in steps]
    return Anomaly(
        "cyclic-order", (*lines, "No total order of the elements is consistent with these reads"), edges=tuple(steps)
    )


def _format_element(element: Hashable, read: LocalOperation) -> str:
    """Format an element as the read returned it."""
    returned = read.result if isinstance(read.result, tuple) else ()
    return next(to_json(value) for value in returned if identity(value) == element)
