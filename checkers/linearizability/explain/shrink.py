"""Shrinking of a non-linearizable history to a 1-minimal counterexample.

The *first impossible event* is the earliest event at which the prefix of the history is not linearizable, where
operations that are still open may return anything. Every prefix of a linearizable history is linearizable, so bisection
finds it. It is the completion of the *last* operation, whose result was not allowed.

Removing operations must not introduce a different violation: dropping the `unlock` between two `lock` calls would
refute a valid history. So the remaining operations must allow the same results for the last operation as the whole
history does (see `allowed`). Its actual result is not among them, which refutes both.

Pending operations are removed first if the others suffice, because they may have had no effect. The refutation of the
whole shows that they do not explain the result either. The writers of the values that were read always stay, because a
reader looks for them first.

The algorithm is ddmin (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002, section 3). It
starts from the latest operations if they suffice.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, combinations
from typing import Final, TypeAlias

import msgspec

from ....histories.event import Kind, Operation, Process
from ....specs.objects.mutex import Mutex
from ...minimal import without_chunks
from ..prepare import SignatureTable
from ..result import StrategyResult
from ..search.backend import Backend
from ..subhistory import Subhistory
from ..transitions import START
from .allowed import AllowedResults, ResultFinder
from .prefix import Part, Prefix
from .writers import WriterIndex, group_by_value

STEPS_MAX: Final = 200_000
"""Step limit for shrinking one counterexample. It is raised if the refutation itself took many steps."""

WINDOW: Final = 4
"""Initial number of operations before the impossible event that are tried as the counterexample."""

RESULTS_MAX: Final = 16
"""If more results than this are allowed, shrinking need not preserve them, and the explanation does not list them."""

QUICK_DIVISOR: Final = 20
"""An attempt to remove all pending operations at once gets the remaining steps divided by this."""

PAIRED_MAX: Final = 12
"""Up to this many operations, every pair is also tried for removal, such as an add and its take, or a lock and its unlock."""

CONSECUTIVE_MAX: Final = 200
"""Among this many latest operations, consecutive operations of one process are tried for removal as a pair."""

ORDER_STEPS_MAX: Final = 100_000
"""Step limit for finding the order in which a counterexample is drawn."""

IsCounterexample: TypeAlias = Callable[[Sequence[Part]], bool]
"""Returns whether these operations, together with the last one, are a counterexample."""


class Counterexample(msgspec.Struct, frozen=True):
    """The smallest counterexample that was found.

    Attributes:
        parts: All operations on the object.
        prefix: The operations that the counterexample was chosen from.
        event: The operation that completes at the first impossible event.
        last: The operation whose result was not allowed. Usually the same as `event`.
        selected: The counterexample's operations in order, including `last` and any failed or later writers of what it
            read.
        sources: The subset that wrote what `last` read, transitively.
        allowed_results: The results that `last` could have returned, or None if they are unknown.
        pending_removed: The number of pending operations that were removed. They may allow more results, but not the actual one.
        minimal: Whether no single operation can be removed. False if shrinking reached its step limit, or was undone.
        is_anchored: Whether the search started from an operation that determines the state.
        starts: The codes of the states from which it was searched.
        writers: The index of `parts` by the values that they write.
    """

    parts: Sequence[Part]
    prefix: Prefix
    event: Part
    last: Part
    selected: tuple[Part, ...]
    sources: tuple[Part, ...]
    allowed_results: AllowedResults | None
    pending_removed: int
    minimal: bool
    is_anchored: bool
    starts: Sequence[int]
    writers: WriterIndex

    @property
    def others(self) -> list[Part]:
        """The counterexample's operations that may have taken effect before the last one."""
        selected = {part.operation.invocation for part in self.selected if part is not self.last}
        return [part for part in self.prefix.parts if part.operation.invocation in selected]


class Shrinker:
    """Shrinks the history of one refuted object, starting from the strategy's result."""

    def __init__(
        self,
        parts: Sequence[Part],
        signatures: SignatureTable,
        backend: Backend,
        result: StrategyResult,
        starts: Sequence[int] = START,
    ) -> None:
        self._all, self._parts, self._signatures, self._backend, self._starts = (
            parts,
            parts,
            signatures,
            backend,
            starts,
        )
        self._remaining = max(STEPS_MAX, 4 * result.steps)
        self._anchor: int | None = None
        if result.segment is not None:
            subhistory, self._starts, self._anchor = result.segment
            codes = dict(zip(subhistory.invocation.tolist(), subhistory.signature.tolist(), strict=True))
            self._parts = [
                Part(part.operation, codes.get(part.operation.invocation, part.signature))
                for part in parts
                if part.operation.invocation in codes or part.operation.outcome is Kind.FAIL
            ]

    def first_impossible(self, start: int, *, failures_until: int | None = None) -> int:
        """Return the position of the first completion, at or after `start`, whose prefix is not linearizable.

        If the steps run out, the prefix is still not linearizable but may not be the shortest. Failures up to the
        position `failures_until` are treated as known from the start.
        """
        ends = sorted(end for part in self._parts if (end := part.operation.ended) is not None and end >= start)
        low, high = 0, len(ends) - 1
        middle = 0
        while low < high:
            if self._search(
                Prefix(self._parts, ends[middle], self._signatures, failures_until=failures_until).subhistory()
            ).refuted:
                high = middle
            else:
                low = middle + 1
            middle = (low + high) // 2
        return ends[low]

    def shrink(self, position: int) -> Counterexample:
        """Return a minimal counterexample for the first impossible event, which is at `position`.

        If that event is the failure of an operation whose effect was observed, the last operation is the observer.
        """
        event = self._ended_at(position)
        last, prefix = event, Prefix(self._parts, position, self._signatures)
        if event.operation.outcome is Kind.FAIL:
            prefix = Prefix(
                self._parts,
                self.first_impossible(0, failures_until=position),
                self._signatures,
                failures_until=position,
            )
            last = self._ended_at(prefix.position)
        index = WriterIndex(self._signatures, self._all)
        sources = index.writers(last, prefix)
        # A lock is free before its anchor, as it is initially. Keeping the anchor would name a former holder.
        anchor = None if isinstance(self._signatures.model, Mutex) and [*self._starts] == [*START] else self._anchor
        required = {anchor, *(part.operation.invocation for part in sources)}
        others = [part for part in prefix.parts if part is not last]
        rest = [part for part in others if part.operation.invocation not in required]
        needed = [part for part in others if part.operation.invocation in required]
        finder = ResultFinder(prefix, last, self._signatures, self._backend, self._starts)
        completed = [part for part in rest if part.operation.ended is not None]
        pending_removed = 0
        if len(completed) < len(rest):
            # Reads may depend on pending operations, so the updates are also tried alone.
            updates = [part for part in completed if not self._signatures.pure[part.signature]]
            proven = (subset for subset in (completed, updates) if self._proves_quickly(finder, [*needed, *subset]))
            if (sufficient := next(proven, None)) is not None:
                pending_removed, rest = len(rest) - len(completed), sufficient
        expected = self._find_allowed(finder, [*needed, *rest])
        adds_up = getattr(self._signatures.model, "adds_up", False)
        if expected is not None and len(expected.results) > RESULTS_MAX and not adds_up:
            expected = None
        elif expected is None and adds_up:
            needed, rest = [*needed, *rest], []  # removing any update would trivially make the sum wrong

        def is_counterexample(more: Sequence[Part]) -> bool:
            return self._remaining > 0 and self._proves(finder, expected, [*needed, *more])

        size = WINDOW
        while size < len(rest) and not is_counterexample(rest[-size:]):
            size *= 4
        minimal_subset = self._minimize(is_counterexample, rest[-size:])
        chosen = {part.operation.invocation: part for part in (*minimal_subset, *sources, *needed, last, event)}
        in_order = sorted(chosen.values(), key=lambda part: part.operation.began)
        return Counterexample(
            self._all,
            prefix,
            event,
            last,
            tuple(in_order),
            tuple(sources),
            expected,
            pending_removed,
            minimal=self._remaining > 0,
            is_anchored=self._anchor is not None,
            starts=self._starts,
            writers=index,
        )

    def _ended_at(self, position: int) -> Part:
        return next(part for part in self._parts if part.operation.ended == position)

    def unshrink(self, example: Counterexample) -> Counterexample:
        """Return `example` with every operation that was invoked within its prefix."""
        selected = {part.operation.invocation: part for part in (*example.prefix.parts, *example.selected)}
        everything = tuple(sorted(selected.values(), key=lambda part: part.operation.began))
        return msgspec.structs.replace(example, selected=everything, pending_removed=0, minimal=False)

    def order(self, example: Counterexample) -> tuple[Operation, ...]:
        """Return a linearization of the other operations followed by the last one, or () if none is found quickly."""
        others = example.others
        subhistory, step = example.prefix.subhistory(others), self._backend.transitions
        result = self._backend.search_by(step, self._starts, subhistory, steps_max=ORDER_STEPS_MAX)
        if result.order is None:
            return ()
        by_invocation = {part.operation.invocation: part.operation for part in others}
        return (*(by_invocation[int(subhistory.invocation[index])] for index in result.order), example.last.operation)

    def _proves(self, finder: ResultFinder, expected: AllowedResults | None, selected: Sequence[Part]) -> bool:
        """Return whether the operations are linearizable and refute the last one for the same reason as the whole."""
        allowed = self._find_allowed(finder, selected)
        if allowed is None or (expected is not None and allowed.key != expected.key):
            return False
        if allowed.results and not hasattr(self._signatures.model, "accepts"):
            return not allowed.allows(self._signatures[finder.last.signature].result)
        return self._search(finder.prefix.subhistory([*selected, finder.last])).refuted

    def _proves_quickly(self, finder: ResultFinder, selected: Sequence[Part]) -> bool:
        """Return whether the operations refute the last one, using only a small share of the steps."""
        reserved = self._remaining - self._remaining // QUICK_DIVISOR
        self._remaining -= reserved
        proves = self._proves(finder, None, selected)
        self._remaining = max(self._remaining, 0) + reserved
        return proves

    def _find_allowed(self, finder: ResultFinder, selected: Sequence[Part]) -> AllowedResults | None:
        allowed_results, steps = finder.find(selected, steps_max=max(self._remaining, 0))
        self._remaining -= steps
        return allowed_results

    def _minimize(self, is_counterexample: IsCounterexample, rest: Sequence[Part]) -> list[Part]:
        """Return a 1-minimal subset of `rest`."""
        updates = [part for part in rest if not self._signatures.pure[part.signature]]
        remaining = updates if len(updates) < len(rest) and is_counterexample(updates) else list(rest)
        if len(remaining) > PAIRED_MAX:
            remaining = _without_groups(group_by_value(self._signatures, remaining), is_counterexample)
        size = len(remaining)
        while size and self._remaining > 0:
            smaller = without_chunks(remaining, size, is_counterexample)
            size = 1 if size == 1 and len(smaller) < len(remaining) else size // 2
            remaining = smaller
        while len(remaining) > PAIRED_MAX and len(
            smaller := _without_pairs(remaining, _consecutive_pairs(remaining), is_counterexample)
        ) < len(remaining):
            remaining = smaller
        return (
            _without_pairs(remaining, combinations(remaining, 2), is_counterexample)
            if len(remaining) <= PAIRED_MAX
            else remaining
        )

    def _search(self, subhistory: Subhistory) -> StrategyResult:
        result = self._backend.search_by(
            self._backend.transitions, self._starts, subhistory, steps_max=max(self._remaining, 0)
        )
        self._remaining -= result.steps
        return result


def _without_groups(groups: Sequence[Sequence[Part]], is_counterexample: IsCounterexample) -> list[Part]:
    """Remove whole groups of operations, in chunks of decreasing size."""

    def joined(subset: Sequence[Sequence[Part]]) -> list[Part]:
        return sorted(chain.from_iterable(subset), key=lambda part: part.operation.began)

    size = len(groups)
    while size:
        groups = without_chunks(groups, size, lambda subset: is_counterexample(joined(subset)))
        size //= 2
    return joined(groups)


def _consecutive_pairs(parts: Sequence[Part]) -> Iterator[tuple[Part, Part]]:
    """Pair each of the latest operations with the previous one of its process, if their actions differ."""
    latest: dict[Process, Part] = {}
    for part in parts[-CONSECUTIVE_MAX:]:
        before, latest[part.operation.process] = latest.get(part.operation.process, part), part
        if before.operation.action != part.operation.action:
            yield before, part


def _without_pairs(
    rest: Sequence[Part], pairs: Iterable[tuple[Part, Part]], is_counterexample: IsCounterexample
) -> list[Part]:
    """Remove each pair whose removal leaves a counterexample."""
    remaining = list(rest)
    for pair in pairs:
        shorter = [part for part in remaining if part not in pair]
        if len(shorter) == len(remaining) - 2 and is_counterexample(shorter):
            remaining = shorter
    return remaining
