"""What the whole history forces, as opposed to what the operations of a counterexample alone would.

A counterexample omits operations that cannot explain the impossible result. They may still allow other results, or take
the place of a pending operation. So "must return" and "must have taken effect" are confirmed by a search of everything
that was invoked before the violation. If that search is too long, the explanation makes the weaker statement.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from ....histories.event import Kind
from ..formatting import LINES_MAX
from ..prepare import SignatureTable
from ..result import StrategyResult
from ..search.backend import Backend
from ..transitions import START
from .allowed import AllowedResults, ResultFinder
from .prefix import Part, Prefix
from .shrink import Counterexample

STEPS_MAX: Final = 2_000
"""Step limit for each search in this module."""


class PendingEffect(NamedTuple):
    """What the history before the violation implies about a pending operation.

    Attributes:
        part: The pending operation.
        is_needed: Whether that history is known to have no linearization without it.
        allowed_results: Its possible results if it took effect before the violation, or None if they are unknown.
    """

    part: Part
    is_needed: bool
    allowed_results: AllowedResults | None


class Unseen(NamedTuple):
    """Updates of the refuted object that were invoked before the violation, but not considered.

    Attributes:
        until: The position of their last completion, or -1 if none completed.
        pending: The number of those that are pending.
    """

    until: int = -1
    pending: int = 0

    @property
    def is_empty(self) -> bool:
        """Whether there is no such update."""
        return self.until < 0 and not self.pending


class Forced:
    """Decides which statements about a counterexample hold for the whole history.

    Args:
        example: The counterexample.
        signatures: The signatures of its operations.
        backend: The search.
        outside: The updates of the object that are not among `example.parts`.
        is_assumed: Whether the search allowed for an unknown initial state or for unrecorded clients.
    """

    def __init__(
        self,
        example: Counterexample,
        signatures: SignatureTable,
        backend: Backend,
        outside: Unseen,
        *,
        is_assumed: bool,
    ) -> None:
        self._example, self._signatures, self._backend = example, signatures, backend
        self.is_assumed, self.has_all_updates = is_assumed, outside.is_empty
        self._outside, prefix = outside, example.prefix
        searched = {part.operation.invocation for part in prefix.parts}
        self._unsearched = [
            part
            for part in example.parts
            if part.operation.invocation not in searched
            and prefix.includes(part)
            and not signatures.pure[part.signature]
            and not (example.is_anchored and part.operation.ended is not None)  # the anchor determines the state
        ]
        ends = [part.operation.ended for part in self._unsearched]
        self.unseen = Unseen(
            max([outside.until, *(end for end in ends if end is not None)]), outside.pending + ends.count(None)
        )

    @cached_property
    def _everything(self) -> list[Part] | None:
        """All operations that can affect the last one, itself included, or None if they cannot be searched quickly."""
        parts = [*self._example.prefix.parts, *self._unsearched]
        return parts if self.has_all_updates and len(parts) <= STEPS_MAX else None

    @cached_property
    def _before(self) -> Prefix:
        """The prefix just before the violation, in which the last operation is still open."""
        prefix = self._example.prefix
        return Prefix((), prefix.position - 1, self._signatures, failures_until=prefix.failures_until)

    def count_pending(self, listed: Collection[int]) -> int:
        """Return the number of pending updates before the violation whose invocation indices are not in `listed`."""
        parts = (*self._example.prefix.parts, *self._unsearched)
        return self._outside.pending + sum(
            part.operation.is_pending and part.operation.invocation not in listed for part in parts
        )

    def confirms(self, allowed: AllowedResults) -> bool:
        """Return whether all operations together allow the last one no result beyond `allowed`."""
        example = self._example
        if self._everything is None:
            return False
        widest = self._find(example.prefix, example.last, self._everything, example.starts)
        return widest is not None and widest.key <= allowed.key

    def narrowed(self, allowed: AllowedResults, context: Sequence[Part]) -> AllowedResults:
        """Return `allowed` without the results that only the optional operations of an anchored search allow."""
        example, prefix = self._example, self._example.prefix
        is_relaxed = example.is_anchored and len(allowed.results) > 1
        if not is_relaxed or self.is_assumed or not self.has_all_updates or len(example.parts) > STEPS_MAX:
            return allowed
        listed = {part.operation.invocation for part in (*example.selected, *context)}
        parts = [
            part for part in example.parts if prefix.includes(part) and part.operation is not example.last.operation
        ]
        shown = self._find(prefix, example.last, [part for part in parts if part.operation.invocation in listed], START)
        if shown is None or not shown.results or not shown.key < allowed.key:
            return allowed
        exact = self._find(prefix, example.last, parts, START)
        return shown if exact is not None and exact.key <= shown.key else allowed

    def allowed_by_listed(self) -> AllowedResults | None:
        """Return the results that the counterexample's other operations alone allow for the last one."""
        example = self._example
        if len(example.selected) > LINES_MAX:
            return None
        others = [each for each in example.others if each.operation.outcome is not Kind.FAIL]
        return self._find(example.prefix, example.last, others, example.starts)

    def pending_effects(self) -> Iterator[PendingEffect]:
        """Yield the effect of each pending operation, if the counterexample is short enough to be listed in full."""
        example, everything = self._example, self._everything
        others = example.others if len(example.selected) <= LINES_MAX else []
        for part in others:
            if part.operation.ended is not None:
                continue
            allowed = None if everything is None else self._find(self._before, part, everything, example.starts)
            is_needed = (
                everything is not None
                and self._search_without(part, others).refuted
                and self._search_without(part, everything).refuted
                and self._search_without(None, everything).order is not None
            )
            yield PendingEffect(part, is_needed, allowed)

    def linearization(self) -> list[Part] | None:
        """Return a linearization of all operations before the violation, from the initial state, if one is found quickly."""
        example = self._example
        if self.is_assumed or not self.has_all_updates or len(example.parts) > 10 * STEPS_MAX:
            return None
        parts = {
            part.operation.invocation: part
            for part in example.parts
            if example.prefix.includes(part) and part.operation is not example.last.operation
        }
        subhistory = example.prefix.subhistory(parts.values())
        steps_max = STEPS_MAX + 4 * len(parts)
        order = self._backend.search_by(self._backend.transitions, START, subhistory, steps_max=steps_max).order
        return None if order is None else [parts[int(subhistory.invocation[index])] for index in order]

    def _search_without(self, part: Part | None, parts: Sequence[Part]) -> StrategyResult:
        subhistory = self._before.subhistory([each for each in parts if each is not part])
        return self._backend.search_by(self._backend.transitions, self._example.starts, subhistory, steps_max=STEPS_MAX)

    def _find(self, prefix: Prefix, part: Part, parts: Sequence[Part], starts: Sequence[int]) -> AllowedResults | None:
        return ResultFinder(prefix, part, self._signatures, self._backend, starts).find(parts, steps_max=STEPS_MAX)[0]
