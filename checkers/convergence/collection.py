"""The client history of a replicated collection: its adds, removes, reads and phases.

A collection is any object whose reads return all of its elements, such as a set, a broadcast or a chat. Its final
reads are defined in `final_reads.py`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Hashable, Iterator, Sequence
from functools import cached_property

from ...histories.errors import MalformedHistory
from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, identities, identity, to_json
from ..grouping import element_of, group_by
from .quiescence import Quiescence


def is_broadcast(add_actions: Collection[str]) -> bool:
    """Return whether the adds are broadcasts. Delivery is at least once, so Maelstrom accepts duplicates in a read."""
    return set(add_actions) == {"broadcast"}


def replica_of(operation: Operation) -> Hashable:
    """Return the replica of an operation: its node, or its session if no node is named."""
    return operation.node if operation.node is not None else (operation.session,)


class CollectionRead:
    """A successful read of a collection.

    Attributes:
        operation: The read operation.
        key: The collection that was read.
        elements: The returned elements, in order.
        identities: The elements as hashable keys.
        shown: The set of those keys.
    """

    __slots__ = ("elements", "identities", "key", "operation", "shown")

    def __init__(
        self, operation: Operation, elements: tuple[Value, ...], equal_read: CollectionRead | None = None
    ) -> None:
        self.operation, self.elements = operation, elements
        self.key: Hashable = identity(operation.key)
        if equal_read is None:
            self.identities: tuple[Hashable, ...] = identities(elements)
            self.shown: frozenset[Hashable] = frozenset(self.identities)
        else:
            self.identities, self.shown = equal_read.identities, equal_read.shown

    @property
    def counts(self) -> Counter[Hashable]:
        """The multiplicity of each returned element."""
        return Counter(self.identities)

    def has_same_elements(self, other: CollectionRead) -> bool:
        """Return whether both reads returned the same multiset."""
        if self.elements is other.elements:
            return True
        sizes = (len(self.elements), len(self.shown)), (len(other.elements), len(other.shown))
        has_no_duplicates = all(total == distinct for total, distinct in sizes)
        return self.shown == other.shown if has_no_duplicates else self.counts == other.counts

    def without_duplicates(self) -> CollectionRead:
        """Return the read with each element once."""
        if len(self.shown) == len(self.elements):
            return self
        return CollectionRead(self.operation, tuple(dict(zip(self.identities, self.elements, strict=True)).values()))

    def value_of(self, element: Hashable) -> Value:
        """Return the original value of a hashable element key."""
        return next(value for value in self.elements if identity(value) == element)


class CollectionHistory:
    """The updates, reads and declared phases of a collection history.

    With `ignores_duplicates`, a read is reduced to the first occurrence of each element.
    """

    def __init__(
        self,
        history: History,
        *,
        adds: Collection[str],
        removes: Collection[str],
        read: str,
        ignores_duplicates: bool = False,
        is_initial_known: bool = True,
    ) -> None:
        self.history, self.read = history, read
        self._known_initial = frozenset(identities(self.initial)) if is_initial_known else None
        self.quiescence = Quiescence(history)
        self.adds = [operation for operation in history.operations if operation.action in adds]
        self.removes = [operation for operation in history.operations if operation.action in removes]
        self.updates = (*self.adds, *self.removes)
        self.read_operations = [operation for operation in history.operations if operation.action == read]
        self.reads = successful_reads(self.read_operations, history)
        if ignores_duplicates:
            self.reads = [each.without_duplicates() for each in self.reads]
        finals = {
            each.invocation
            for reads in self.quiescence.successful_finals(self.read_operations).values()
            for each in reads
        }
        self.final_reads = [each for each in self.reads if each.operation.invocation in finals]

    @property
    def initial(self) -> tuple[Value, ...]:
        """The initial elements of every collection."""
        initial = self.history.header.initial
        return initial if isinstance(initial, tuple) else ()

    def may_be_initial(self, element: Hashable) -> bool:
        """Return whether a read may have the element from the initial state."""
        return self._known_initial is None or element in self._known_initial

    # --- updates that may have taken effect

    @cached_property
    def additions(self) -> dict[tuple[Hashable, Hashable], list[Operation]]:
        """The adds that did not fail, by (collection, element), in invocation order."""
        return _by_element(self.adds)

    @cached_property
    def removals(self) -> dict[tuple[Hashable, Hashable], list[Operation]]:
        """The removes that did not fail, by (collection, element), in invocation order."""
        return _by_element(self.removes)

    # --- reads by collection and by replica

    @cached_property
    def finals(self) -> dict[Hashable, list[CollectionRead]]:
        """The final reads of each collection."""
        return group_by(self.final_reads, lambda read: read.key)

    def by_replica(self) -> Iterator[tuple[Hashable, Hashable, list[CollectionRead]]]:
        """Yield (collection, replica, reads), with the reads in completion order."""
        in_order = sorted(self.reads, key=lambda read: read.operation.ended or 0)
        for (key, replica), reads in group_by(in_order, lambda read: (read.key, replica_of(read.operation))).items():
            yield key, replica, reads

    # --- quiescence

    @cached_property
    def unsettled(self) -> frozenset[tuple[Hashable, Hashable]]:
        """The (collection, element) pairs that were updated after the first final read began."""
        late = self.quiescence.late_updates(self.read_operations, self.updates)
        return frozenset(map(element_of, late))

    def why_not_quiescent(self) -> str:
        """Return why the system was not quiescent during the final reads, or "" if it was."""
        return self.quiescence.why_not_quiescent(self.updates)

    def why_final_state_unknown(self) -> str:
        """Return why some replica's final state is unknown, or "" if all are known."""
        return self.quiescence.why_final_state_unknown(self.read_operations, self.updates)


def successful_reads(operations: Sequence[Operation], history: History) -> list[CollectionRead]:
    """Return the successful reads. Reads with equal results share their derived sets."""
    reads: list[CollectionRead] = []
    by_result: dict[int, CollectionRead] = {}  # keyed by id(), because a history interns equal values
    for operation in operations:
        if operation.outcome is Kind.OK:
            elements = elements_of(operation, history)
            read = CollectionRead(operation, elements, by_result.get(id(operation.result)))
            by_result.setdefault(id(operation.result), read)
            reads.append(read)
    return reads


def _by_element(updates: Sequence[Operation]) -> dict[tuple[Hashable, Hashable], list[Operation]]:
    return group_by((update for update in updates if update.outcome is not Kind.FAIL), element_of)


def elements_of(read: Operation, history: History) -> tuple[Value, ...]:
    """Return the elements of a successful read. Null is the empty collection.

    Raises:
        MalformedHistory: The result is not an array.
    """
    match read.result:
        case None:
            return ()
        case tuple(elements):
            return elements
    raise MalformedHistory(
        f"{read} did not return a collection",
        field="value",
        hint="A read of a collection must return an array of its elements",
        **history.where(read.completion if read.completion is not None else read.invocation),
    )


def format_elements(elements: Sequence[Value]) -> str:
    """Format up to three distinct elements, in order."""
    different = list({identity(element): element for element in elements}.values())
    more = f" and {len(different) - 3:,} more" if len(different) > 3 else ""
    return ", ".join(to_json(element) for element in different[:3]) + more


def format_count(count: int) -> str:
    """Format a count as "never", "once", "twice" or "3 times"."""
    return {0: "never", 1: "once", 2: "twice"}.get(count, f"{count} times")
