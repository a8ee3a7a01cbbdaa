"""The step budget and the best confirmed result of one subhistory, shared by the strategies that work on it."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np
from msgspec.structs import replace

from ...histories.columnar.columns import renumber_codes
from ...specs.consistency.lattice import Contradiction
from ..reads_from.relation import Outside
from .facts import Facts, facts_of
from .prepare import SignatureTable
from .replay import is_valid_replay
from .result import NOT_RUN, Segment, StrategyResult
from .search.backend import Backend
from .subhistory import Integers, Subhistory
from .transitions import START, Purity, Transition

EXPLAIN_OPERATIONS_MAX: Final = 40
"""A refuted subhistory of up to this many operations is explained directly, without looking for a refuted segment."""

SHORT_OPERATIONS_MAX: Final = 200
"""A subhistory of up to this many operations is searched first, so that its explanation shows the first impossible event."""

BUDGET_DIVISOR: Final = 4
"""A speculative attempt gets at most the remaining steps divided by this."""


class Widened(NamedTuple):
    """The transitions and initial states of an object whose history is incomplete (see `assumptions`)."""

    outside: Outside
    step: Transition
    starts: Sequence[int]
    pure: Purity | None = None


def _short_step_limit(subhistory: Subhistory) -> int:
    """Return a step limit that suffices for a linearizable history with few clients."""
    return 5_000 + 8 * len(subhistory)


@dataclasses.dataclass
class Progress:
    """The state of checking one subhistory.

    Attributes:
        steps_max: The step budget of all strategies together.
        widened: The object's behavior, if it may do more than its model says.
        furthest: The latest operation at which any strategy got stuck.
        result: The confirmed result so far, with the steps of all strategies.
    """

    subhistory: Subhistory
    signatures: SignatureTable
    backend: Backend
    steps_max: int
    widened: Widened | None = None
    furthest: int = 0
    result: StrategyResult = NOT_RUN

    @property
    def is_long(self) -> bool:
        """Whether other strategies run before the first search."""
        return len(self.subhistory) > SHORT_OPERATIONS_MAX

    @property
    def is_hard(self) -> bool:
        """Whether the subhistory is undecided, or refuted but too long to explain directly."""
        return not self.result.decided or (self.result.refuted and len(self.subhistory) > EXPLAIN_OPERATIONS_MAX)

    @property
    def remaining(self) -> int:
        """The number of unused steps."""
        return self.steps_max - self.result.steps

    @property
    def short_steps(self) -> int:
        """The step limit of a short search."""
        return min(_short_step_limit(self.subhistory), self.remaining)

    @property
    def starts(self) -> Sequence[int]:
        """The codes of the possible initial states."""
        return START if self.widened is None else self.widened.starts

    def share(self, divisor: int) -> int:
        """Return a fraction of the remaining steps, capped by the memory limit."""
        return self.backend.cap_steps(self.remaining // divisor)

    def accept_search(self, result: StrategyResult) -> None:
        """Record the result of a search of the whole subhistory."""
        self.result = replace(result, steps=self.result.steps + result.steps)

    def accept_order(self, order: Integers, *, is_repaired: bool = False) -> None:
        """Record a linearization that has been confirmed."""
        self.result = StrategyResult(
            outcome="upheld", steps=self.result.steps, order=order.astype(np.uint32), is_repaired=is_repaired
        )

    def confirm_order(self, order: Integers, facts: Facts, encoded: Subhistory, *, is_repaired: bool) -> None:
        """Record an order that was derived from `facts`, if a replay or a search confirms it.

        Raises:
            Contradiction: The order violates real time or the facts.
        """
        is_order = encoded.is_order(order, optional=facts.optional[encoded.signature])
        if not is_order or (facts.is_exact and not is_valid_replay(facts, encoded.signature[order])):
            raise Contradiction("order repair or beam search found an order that fails when it is replayed")
        if facts.is_exact:
            self.accept_order(order, is_repaired=is_repaired)
            return
        narrowed = self.subhistory.with_order(order)
        result = self.search(Segment(narrowed, self.starts), self.remaining // 2)
        self._record_search(narrowed, result)
        if result.order is not None:
            self.accept_order(self.subhistory.indices_of(narrowed.invocation[[*result.order]]), is_repaired=is_repaired)

    def spend(self, steps: int, stuck_at: int | None) -> None:
        """Record the steps of an attempt and the operation at which it got stuck."""
        self.result = replace(self.result, steps=min(self.result.steps + steps, self.steps_max))
        self.furthest = max(self.furthest, stuck_at or 0)

    def try_refute(self, segment: Segment, steps_min: int = 0) -> StrategyResult:
        """Search a segment, and record it as the proof if it is refuted.

        An anchored segment is ignored if its search gets past an operation that is already known to be impossible.
        """
        wanted = max(self.remaining // BUDGET_DIVISOR**3, BUDGET_DIVISOR * _short_step_limit(segment.subhistory))
        result = self.search(segment, max(min(self.remaining // BUDGET_DIVISOR, wanted), steps_min))
        stuck, ends = self._record_search(segment.subhistory, result), self.subhistory.ended
        is_known = segment.anchor is not None and self.result.decided
        if result.refuted and not (is_known and ends[stuck] > ends[self.result.stuck_at]):
            self.result = StrategyResult(outcome="refuted", steps=self.result.steps, stuck_at=stuck, segment=segment)
        return result

    def search(self, segment: Segment, steps_max: int) -> StrategyResult:
        """Search a segment with this object's transitions, without recording anything."""
        _, step, _, pure = self.widened or Widened("nothing", self.backend.transitions, START)
        return self.backend.search_by(step, segment.starts, segment.subhistory, steps_max=steps_max, pure=pure)

    def _record_search(self, part: Subhistory, result: StrategyResult) -> int | None:
        """Count the steps of a search of `part`, and return where it got stuck as an index into the whole subhistory."""
        self.result = replace(self.result, steps=self.result.steps + result.steps)
        if result.stuck_at is None:
            return None
        (stuck,) = self.subhistory.indices_of(part.invocation[[result.stuck_at]]).tolist()
        self.furthest = max(self.furthest, stuck)
        return int(stuck)


def encode_facts(
    objects: Sequence[Progress], outside: Outside
) -> tuple[Facts, list[tuple[Progress, Subhistory]]] | None:
    """Return the facts of these objects, and each subhistory that they apply to with its signatures renumbered to match.

    Returns None if no object has steps left, or if the model provides no facts.
    """
    objects = [each for each in objects if each.remaining]
    if not objects:
        return None
    signatures = objects[0].signatures
    codes, dense = renumber_codes(np.concatenate([each.subhistory.signature for each in objects]))
    facts = facts_of(signatures.model, [*map(signatures.__getitem__, codes.tolist())], outside)
    if facts is None:
        return None
    columns = np.split(dense, np.cumsum([len(each.subhistory) for each in objects[:-1]], dtype=int))
    pairs = zip(objects, columns, strict=True)
    return facts, [
        (each, dataclasses.replace(each.subhistory, signature=column))
        for each, column in pairs
        if facts.supports(column)
    ]
