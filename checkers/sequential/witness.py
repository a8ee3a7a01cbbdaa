"""The witness of view-based models, and a validator that shares no logic with the search."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Literal, TypeAlias

from ...histories.history import History
from ..causality.witness import InvalidWitness
from ..reads_from.inference import reads_from
from ..reads_from.relation import INITIAL, Numbers, Outside, ReadsFrom

Scope: TypeAlias = Literal["causes", "writes", "key"]
"""The contents of a view: the reader's causal past, the reader and all writes, or the latter for one key."""
_Reads: TypeAlias = dict[int, list[tuple[int, int]]]


@dataclass(frozen=True, slots=True, eq=False)
class ViewOrder:
    """A compact order of one reader's view: the constraints between writes that its reads imply.

    Attributes:
        reader: Transactions of one session, in session order.
        key: The index of the view's key, or None for all keys.
        pairs: Rows (earlier write, later write).
    """

    reader: Numbers
    key: int | None
    pairs: Numbers


@dataclass(frozen=True, eq=False)
class Views:
    """A witness with one order per reader. Orders are expanded one at a time to save memory.

    Attributes:
        views: The compact orders.
        scope: The contents of each view.
        outside: What may explain values that no recorded operation wrote. See `Outside`.
        bridges: For some transactions, a further one that comes before it in every view.
    """

    views: tuple[ViewOrder, ...]
    scope: Scope
    outside: Outside = "nothing"
    bridges: Mapping[int, int] = field(default_factory=dict)

    def orders(self, history: History) -> Iterator[tuple[int, ...]]:
        """Yield each view's order, as transaction indices in `reads_from(history, outside=outside)`. O(n) each."""
        index = _ViewIndex(reads_from(history, outside=self.outside), self.scope)
        return (index.order(view, self.bridges) for view in self.views)

    def recheck(self, history: History) -> None:
        """Validate that each order is complete, respects the base order and explains the reads. O(n) each.

        Raises:
            InvalidWitness: An order is invalid, or a read is in no view.
        """
        index = _ViewIndex(reads_from(history, outside=self.outside), self.scope)
        if index.relation.read_anomalies:
            raise InvalidWitness("a read matches no write")
        explained: set[tuple[int, int]] = set()
        for view in self.views:
            _replay(index, view, index.order(view, self.bridges))
            explained.update((row, key) for row in view.reader.tolist() for key, _ in index.reads_of(row, view.key))
        for row, reads in index.reads.items():
            for key, _ in reads:
                if (row, key) not in explained:
                    raise InvalidWitness(f"{row} reads key number {key} in no view")


class _ViewIndex:
    """The required contents and base order of the views of one history."""

    def __init__(self, relation: ReadsFrom, scope: Scope) -> None:
        self.relation, self.scope = relation, scope
        self.reads: _Reads = defaultdict(list)
        for reader, key, source in relation.reads.tolist():
            self.reads[reader].append((key, source))
        self.writes: dict[int, list[int]] = defaultdict(list)
        for writer, key in relation.writes.tolist():
            self.writes[writer].append(key)
        self.session, self.position = relation.session.tolist(), relation.position.tolist()
        self.is_definite = relation.is_definite.tolist()
        self.writers: dict[int | None, list[int]] = defaultdict(list)
        self.before: dict[tuple[int, int | None], int] = {}
        latest: dict[tuple[int, int | None], int] = {}
        for row in sorted(range(len(relation)), key=self.position.__getitem__):
            for key in self._parts(row):
                if (session_and_key := (self.session[row], key)) in latest:
                    self.before[row, key] = latest[session_and_key]
                if self.is_definite[row]:
                    latest[session_and_key] = row
                if row in self.writes and (key is None or key in self.writes[row]):
                    self.writers[key].append(row)

    def _parts(self, row: int) -> Iterable[int | None]:
        """Return the keys of the views that may contain a transaction."""
        if self.scope != "key":
            return (None,)
        return {*self.writes.get(row, ()), *(key for key, _ in self.reads.get(row, ()))}

    def reads_of(self, row: int, key: int | None) -> list[tuple[int, int]]:
        """Return a transaction's reads of `key` (or of all keys) as (key, source)."""
        return [read for read in self.reads.get(row, ()) if key is None or read[0] == key]

    def causes(self, row: int, view: ViewOrder, own: Collection[int]) -> list[int]:
        """Return a transaction's direct predecessors in a view: its session predecessor and the writes that it read.

        Other readers' reads count only in the causal scope.
        """
        previous = self.before.get((row, view.key))
        predecessors = [] if previous is None else [previous]
        if self.scope == "causes" or row in own:
            predecessors += [source for _, source in self.reads_of(row, view.key) if source != INITIAL]
        return predecessors

    def order(self, view: ViewOrder, bridges: Mapping[int, int]) -> tuple[int, ...]:
        """Return the reader's transactions in turn, each after its predecessors, followed by the remaining writes."""
        reader = view.reader.tolist()
        own = frozenset(reader)
        pairs: dict[int, list[int]] = defaultdict(list, {after: [before] for after, before in bridges.items()})
        for before, after in view.pairs.tolist():
            pairs[after].append(before)
        rest = () if self.scope == "causes" else self.writers[view.key]
        done: dict[int, bool] = {}  # False while its predecessors are being placed
        order: list[int] = []
        for root in (*reader, *rest):
            stack = [root]
            while stack:
                row = stack[-1]
                if row in done:
                    stack.pop()
                    if not done[row]:
                        done[row] = True
                        order.append(row)
                    continue
                done[row] = False
                stack += [each for each in (*self.causes(row, view, own), *pairs[row]) if each not in done]
        if self.scope == "causes":
            return tuple(order)
        writers = {*self.writers[view.key]}
        return tuple(row for row in order if row in own or row in writers)


def _replay(index: _ViewIndex, view: ViewOrder, order: tuple[int, ...]) -> None:
    own = frozenset(view.reader.tolist())
    place = {row: step for step, row in enumerate(order)}
    if len(place) < len(order) or not own <= place.keys():
        raise InvalidWitness("an order repeats a transaction or lacks one of the reader's")
    if index.scope != "causes" and not all(row in place for row in index.writers[view.key]):
        raise InvalidWitness("an order lacks a write")
    last_writer: dict[int, int] = {}
    max_position: dict[int, int] = {}
    for step, row in enumerate(order):
        session = index.session[row]
        if index.is_definite[row] and max_position.get(session, -1) > index.position[row]:
            raise InvalidWitness(f"{row} is ordered after a later transaction of its session")
        max_position[session] = max(max_position.get(session, -1), index.position[row])
        if index.scope == "causes" and any(place.get(cause, step) >= step for cause in index.causes(row, view, own)):
            raise InvalidWitness(f"{row} does not come after all of its causes")
        for key, source in index.reads_of(row, view.key) if row in own else ():
            if last_writer.get(key, INITIAL) != source:
                raise InvalidWitness(
                    f"{row} reads {source}, and {last_writer.get(key, INITIAL)} is the last write before it"
                )
        for key in index.writes.get(row, ()):
            last_writer[key] = row
