"""The search for a linearization of a `versioned-kv` history, guided by its revisions.

This is the search of Wing and Gong ("Testing and Verifying Concurrent Objects", 1993) with three restrictions:

- An operation that changes nothing is placed as soon as the model accepts it. That never loses a linearization.
- An operation that returned a revision is tried only at that revision, and the store does not move past it.
- An indeterminate write is tried only for a revision that no completed operation created (see `candidates.py`).

If results show who created each revision, there is no choice, and the cost is O(n (c + log n)) for n operations of
which c are concurrent. Otherwise the search backtracks, within a step limit.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Any, Final, NamedTuple, TypeAlias

from ...histories.values import Value, identity
from ...specs.objects.versioned.execution import COMPACTED, LEASE_NOT_FOUND, execute, verify
from ...specs.objects.versioned.state import Store, empty_store
from .candidates import Candidates
from .operations import NEVER, StoreOperation
from .retreat import Retreat
from .streams import split_streams
from .timeline import Timeline

RANKED_CANDIDATES_MAX: Final = 12
"""The number of indeterminate writes that are ranked against each other at a time."""

Order: TypeAlias = "tuple[StoreOperation, Order] | None"
"""A linked list of operations, the last one first."""


class Configuration(NamedTuple):
    """A prefix of a linearization.

    Attributes:
        store: The state after it.
        admitted: The number of completed operations, in invocation order, that are placed or waiting.
        waiting: The completed operations that real time allows to come next.
        used: A bit for each indeterminate operation that is placed.
        order: The placed operations.
    """

    store: Store
    admitted: int
    waiting: tuple[StoreOperation, ...]
    used: int
    order: Order

    @property
    def placed(self) -> int:
        """The number of completed operations that are placed."""
        return self.admitted - len(self.waiting)

    def operations(self) -> list[StoreOperation]:
        """Return the placed operations, in order."""
        operations, link = [], self.order
        while link is not None:
            operations.append(link[0])
            link = link[1]
        return operations[::-1]


class StepLimitReached(Exception):
    """The search has used all its steps."""


class Search:
    """One search.

    Attributes:
        steps: The number of times that the model was applied.
        furthest: The configuration that placed the most completed operations.
        has_choices: Whether the search met a revision with more than one explanation.
    """

    def __init__(self, operations: Sequence[StoreOperation], timeline: Timeline, steps_max: int) -> None:
        self.steps, self._steps_max, self.has_choices = 0, steps_max, False
        self.furthest: Configuration | None = None
        self._completed = [each for each in operations if each.result is not None]
        pending = [each for each in operations if each.result is None]
        self._positions = {each: position for position, each in enumerate(pending)}
        self._silent: dict[tuple[str, Any], list[StoreOperation]] = {}
        for each in pending:
            self._silent.setdefault((each.request.action, identity(each.request.lease)), []).append(each)
        self._candidates, self._owners = Candidates(operations, timeline), timeline.owners
        self.due: dict[StoreOperation, int] = {}
        """For each watch response, the revision from which it and the earlier ones of its stream can be delivered."""
        for stream in split_streams(operations):
            revision = 0
            for each in stream:
                self.due[each] = revision = max(revision, each.revision or 0)

    def run(self, first_revision: int) -> Configuration | None:
        """Return a complete linearization from an empty store at this revision, or None if there is none.

        Raises:
            StepLimitReached: The search was cut short.
        """
        start = Configuration(empty_store(first_revision), 0, (), 0, None)
        retreat = Retreat()
        found = self._search(start, retreat)
        return self._search(start, None) if found is None and retreat.has_skipped else found

    def _search(self, start: Configuration, retreat: Retreat | None) -> Configuration | None:
        """Search depth first. The search is exhaustive unless `retreat` skips a part of it."""
        stack: list[Iterator[Configuration]] = [iter([start])]
        visited: set[tuple[Any, ...]] = set()
        while stack:
            if retreat is not None:
                del stack[retreat.depth_to_keep(len(stack), self.steps) :]
            if not stack or (found := next(stack[-1], None)) is None:
                del stack[-1:]
                continue
            current, is_stuck = self._place_reads(found)
            if not current.waiting:
                return current
            if self.furthest is None or current.placed > self.furthest.placed or self._extends_furthest(current):
                self.furthest = current
            if not is_stuck and (key := current[:4]) not in visited:
                visited.add(key)
                stack.append(self._moves(current))
            if retreat is not None:
                retreat.visit(current.placed, len(stack), self.steps)
        return None

    def _extends_furthest(self, current: Configuration) -> bool:
        """Return whether `current` adds one more operation to the furthest configuration."""
        return self.furthest is not None and current.order is not None and current.order[1] is self.furthest.order

    def _place_reads(self, start: Configuration) -> tuple[Configuration, bool]:
        """Place all read-only operations that the model accepts. Also return whether a watch is wrong for good."""
        store, admitted, order, completed = start.store, start.admitted, start.order, self._completed
        revision, rejected, fresh = store.latest.revision, list[StoreOperation](), list(start.waiting)
        is_stuck = False
        while True:
            for each in fresh:
                is_due = self.due[each] <= revision if each.is_watch else each.revision in {None, revision}
                after = self._verify(store, each) if is_due and not is_stuck and each.is_read_only else None
                if after is None:
                    rejected.append(each)
                    is_stuck |= is_due and each.is_watch
                else:
                    store, order = after, (each, order)
            deadline, fresh = min((each.ended for each in rejected), default=NEVER), []
            while admitted < len(completed) and completed[admitted].operation.began < deadline:
                fresh.append(completed[admitted])
                deadline, admitted = min(deadline, completed[admitted].ended), admitted + 1
            if not fresh:
                return Configuration(store, admitted, tuple(rejected), start.used, order), is_stuck

    def _moves(self, current: Configuration) -> Iterator[Configuration]:
        """Yield the configurations with one more operation that changes the state, the most promising first."""
        store, revision = current.store, current.store.latest.revision
        due = [each for each in current.waiting if each.latest_start <= revision]
        if any(each.latest_start < revision for each in due):
            return
        moves = []
        for each in sorted(current.waiting, key=lambda each: (each.latest_start, each.ended)):
            if each.is_read_only or each.revision not in {None, revision, revision + 1}:
                continue
            if (after := self._verify(store, each)) is None:
                continue
            is_new = after.latest is not store.latest
            if not is_new or (due in ([], [each]) and self._owners.get(revision + 1, each) is each):
                waiting = tuple(other for other in current.waiting if other is not each)
                moves.append(Configuration(after, current.admitted, waiting, current.used, (each, current.order)))
        yield from moves
        deadline = min(each.ended for each in current.waiting)
        if not due:
            yield from self._indeterminate_writes(current, deadline)
        yield from self._silent_moves(current, deadline)

    def _indeterminate_writes(self, current: Configuration, deadline: int) -> Iterator[Configuration]:
        revision, candidates = current.store.latest.revision + 1, self._candidates
        writes = (
            each
            for each in self._place_writes(current, deadline)
            if (latest := each.store.latest).revision == revision
            and candidates.fits(latest)
            and candidates.is_unwatched(latest)
        )
        objected: list[Configuration] = []
        while group := list(islice(writes, RANKED_CANDIDATES_MAX)):
            self.has_choices |= len(group) > 1
            ranked = [(candidates.rank(each.store.latest) if len(group) > 1 else 0, each) for each in group]
            yield from (each for rank, each in sorted(ranked, key=lambda pair: pair[0]) if rank <= 0)
            objected += [each for rank, each in ranked if rank > 0]
        yield from objected

    def _silent_moves(self, current: Configuration, deadline: int) -> Iterator[Configuration]:
        """Place an indeterminate operation that creates no revision, if a waiting one needs it. It can wait until then."""
        for waiting in current.waiting:
            error = (waiting.result or {}).get("error")
            if error == COMPACTED["error"]:
                moves = self._place_silent(current, deadline, "compact", [None])
            elif error == LEASE_NOT_FOUND["error"]:
                moves = self._place_silent(current, deadline, "revoke", _leases(waiting))
            else:
                moves = self._place_silent(current, deadline, "grant", _leases(waiting))
            for each in moves:
                if error is None or self._verify(each.store, waiting):
                    self.has_choices = True
                    yield each

    def _place_silent(
        self, current: Configuration, deadline: int, action: str, leases: Iterable[Value]
    ) -> Iterator[Configuration]:
        """Yield the ways to change the state with an indeterminate operation, without creating a revision."""
        for lease in leases:
            group = self._silent.get((action, identity(lease)), [])
            invoked = group[: bisect_left(group, deadline, key=lambda each: each.operation.began)]
            moves = self._place_pending(current, reversed(invoked) if action == "compact" else invoked)
            for each in moves if action == "compact" else islice(moves, 1):  # the others have the same effect
                if each.store.latest is current.store.latest and each.store != current.store:
                    yield each

    def _place_writes(self, current: Configuration, deadline: int) -> Iterator[Configuration]:
        """Yield each candidate for the next revision, after the indeterminate grants that it needs."""
        for each in self._candidates.for_revision(current.store.latest.revision + 1, deadline):
            yield from self._place_pending(current, [each])
            granted = current
            for lease in _leases(each):
                granted = next(self._place_silent(granted, deadline, "grant", [lease]), granted)
            yield from self._place_pending(granted, [each] * (granted is not current))

    def _place_pending(self, current: Configuration, operations: Iterable[StoreOperation]) -> Iterator[Configuration]:
        for each in operations:
            if not current.used & (bit := 1 << self._positions[each]):
                self._count_step()
                after, _ = execute(current.store, each.request)
                yield current._replace(store=after, used=current.used | bit, order=(each, current.order))

    def _verify(self, store: Store, each: StoreOperation) -> Store | None:
        self._count_step()
        after = verify(store, each.request, each.result or {})
        return after if isinstance(after, Store) else None

    def _count_step(self) -> None:
        self.steps += 1
        if self.steps > self._steps_max:
            raise StepLimitReached


def _leases(each: StoreOperation) -> list[Value]:
    return [step.lease for step in each.possible_writes() if step.lease is not None]
