"""The witness of view-based models, and a validator that shares no logic with the search."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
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
    """

    views: tuple[ViewOrder, ...]
    scope: Scope
    outside: Outside = "nothing"

    def orders(self, history: History) -> Iterator[tuple[int, ...]]:
        """Yield each view's order, as transaction indices in `reads_from(history, outside=outside)`. O(n) each."""
        frame = _Frame(reads_from(history, outside=self.outside), self.scope)
        return (frame.order(view) for view in self.views)

    def recheck(self, history: History) -> None:
        """Validate that each order is complete, respects the base order and explains the reads. O(n) each.

        Raises:
            InvalidWitness: An order is invalid, or a read is in no view.
        """
        frame = _Frame(reads_from(history, outside=self.outside), self.scope)
        if frame.traced.read_anomalies:
            raise InvalidWitness("a read matches no write")
        explained: set[tuple[int, int]] = set()
        for view in self.views:
            _replay(frame, view, frame.order(view))
            explained.update((row, key) for row in view.reader.tolist() for key, _ in frame.reads_of(row, view.key))
        for row, reads in frame.reads.items():
            for key, _ in reads:
                if (row, key) not in explained:
                    raise InvalidWitness(f"{row} reads key number {key} in no view")


class _Frame:
    """The required contents and base order of the views of one history."""

    def __init__(self, traced: ReadsFrom, scope: Scope) -> None:
        self.traced, self.scope = traced, scope
        self.reads: _Reads = defaultdict(list)
        for reader, key, source in traced.reads.tolist():
            self.reads[reader].append((key, source))
        self.writes: dict[int, list[int]] = defaultdict(list)
        for writer, key in traced.writes.tolist():
            self.writes[writer].append(key)
        self.session, self.position = traced.session.tolist(), traced.position.tolist()
        self.is_definite = traced.is_definite.tolist()
        self.writers: dict[int | None, list[int]] = defaultdict(list)
        self.before: dict[tuple[int, int | None], int] = {}
        latest: dict[tuple[int, int | None], int] = {}
        for row in sorted(range(len(traced)), key=self.position.__getitem__):
            for key in self._parts(row):
                if (lane := (self.session[row], key)) in latest:
                    self.before[row, key] = latest[lane]
                if self.is_definite[row]:
                    latest[lane] = row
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
        found = [] if previous is None else [previous]
        if self.scope == "causes" or row in own:
            found += [source for _, source in self.reads_of(row, view.key) if source != INITIAL]
        return found

    def order(self, view: ViewOrder) -> tuple[int, ...]:
        """Return the reader's transactions in turn, each after its predecessors, followed by the remaining writes."""
        reader = view.reader.tolist()
        own = frozenset(reader)
        pairs: dict[int, list[int]] = defaultdict(list)
        for before, after in view.pairs.tolist():
            pairs[after].append(before)
        rest = () if self.scope == "causes" else self.writers[view.key]
        done: dict[int, bool] = {}  # False while its predecessors are being placed
        order: list[int] = []
        for goal in (*reader, *rest):
            todo = [goal]
            while todo:
                row = todo[-1]
                if row in done:
                    todo.pop()
                    if not done[row]:
                        done[row] = True
                        order.append(row)
                    continue
                done[row] = False
                todo += [each for each in (*self.causes(row, view, own), *pairs[row]) if each not in done]
        if self.scope == "causes":
            return tuple(order)
        writers = {*self.writers[view.key]}
        return tuple(row for row in order if row in own or row in writers)


def _replay(frame: _Frame, view: ViewOrder, order: tuple[int, ...]) -> None:
    own = frozenset(view.reader.tolist())
    place = {row: at for at, row in enumerate(order)}
    if len(place) < len(order) or not own <= place.keys():
        raise InvalidWitness("an order repeats a transaction or lacks one of the reader's")
    if frame.scope != "causes" and not all(row in place for row in frame.writers[view.key]):
        raise InvalidWitness("an order lacks a write")
    latest: dict[int, int] = {}
    furthest: dict[int, int] = {}
    for at, row in enumerate(order):
        session = frame.session[row]
        if frame.is_definite[row] and furthest.get(session, -1) > frame.position[row]:
            raise InvalidWitness(f"{row} is ordered after a later transaction of its session")
        furthest[session] = max(furthest.get(session, -1), frame.position[row])
        if frame.scope == "causes" and any(place.get(cause, at) >= at for cause in frame.causes(row, view, own)):
            raise InvalidWitness(f"{row} does not come after all of its causes")
        for key, source in frame.reads_of(row, view.key) if row in own else ():
            if latest.get(key, INITIAL) != source:
                raise InvalidWitness(
                    f"{row} reads {source}, and {latest.get(key, INITIAL)} is the last write before it"
                )
        for key in frame.writes.get(row, ()):
            latest[key] = row
