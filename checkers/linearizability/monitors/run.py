"""Running the monitor of a model on a history, and mapping its results back to operations and events."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cache, cached_property
from types import ModuleType
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from .... import native
from ....histories.columnar.columns import ABSENT
from ....histories.history import History
from ....histories.values import Value
from ....specs.model import Model, acts_as
from ..result import NOT_RUN, SMALL_COUNTEREXAMPLE_MAX, StrategyResult
from . import python_backend, register, rust_backend
from .encoding import EncodedHistory, encode_history
from .origins import with_elements, with_origins
from .values import NotEncodable
lazy from . import log_matching
lazy from .algorithms import ALGORITHMS

Integers = npt.NDArray[np.int64]
Mask = npt.NDArray[np.bool_]

SEARCH_WHOLE_OPERATIONS_MAX: Final = 200
"""A refuted object with at most this many operations is searched in full, to find the result that was expected."""


class Refutation(NamedTuple):
    """A refuted object's number, the operation that completed at its first impossible event, and the proof's operations."""

    object: int
    event: int
    core: Sequence[int]


def _to_result(operations: Any, stuck_at: int | None) -> StrategyResult:
    if operations is None:
        return NOT_RUN
    if stuck_at is None:
        return StrategyResult(outcome="upheld", steps=0, order=operations)
    return StrategyResult(outcome="refuted", steps=0, stuck_at=stuck_at, proof=operations)


class MonitorRun:
    """A monitor's results for all objects of a history.

    Attributes:
        history: The history.
        method: A description of the algorithm.
        rule: The rule that a core violates, if the core is not a self-contained history.
        results: The result for each object. Operations are indices into the whole history.
        orders: The linearization of each object, or None if the monitor found none.
        refuted: The refuted object with the earliest impossible event, if any.
    """

    def __init__(
        self,
        history: History,
        columns: EncodedHistory,
        algorithm: ModuleType,
        outputs: Sequence[python_backend.MonitorResult],
    ) -> None:
        self.history, self._columns = history, columns
        self.method: str = algorithm.METHOD
        self.rule: str | None = getattr(algorithm, "RULE", None)
        self._op_kinds = algorithm.OP_KINDS
        self._is_cumulative = getattr(algorithm, "IS_CUMULATIVE", False)
        self.results = [_to_result(*output) for output in outputs]
        self.orders = [result.order for result in self.results]
        refuted = [
            Refutation(number, each.stuck_at, each.proof)
            for number, each in enumerate(self.results)
            if each.stuck_at is not None
        ]
        self.refuted = min(refuted, key=lambda each: int(columns.ended[each.event]), default=None)

    @cached_property
    def is_upheld(self) -> Mask:
        """A mask of the operations on objects that the monitor upheld."""
        return np.array([order is not None for order in self.orders], dtype=np.bool_)[self._columns.object]

    @property
    def remaining_history(self) -> History:
        """The part of the history that other strategies must decide."""
        remaining = sum(order is None for order in self.orders)
        if remaining == len(self.orders):
            return self.history
        return self._only(~self.is_upheld) if remaining else self.history[:0]

    @property
    def named_orders(self) -> Iterator[tuple[Value, Integers | None]]:
        """Each object's name, and its linearization as invocation indices (None if the monitor found none)."""
        events, begins = self.history.columns, self.history.pairing.invocation
        for number, order in enumerate(self.orders[: self.object_count]):
            key = int(self._columns.keys[number])
            name = None if key == ABSENT else events.values[key]
            yield name, None if order is None else events.index[begins[np.asarray(order, dtype=np.int64)]]

    @property
    def observed(self) -> list[int]:
        """For each upheld object, the number of results that could have been wrong."""
        is_informative = self._columns.is_informative
        count = (
            [is_informative.sum()]
            if self.object_count == 1
            else np.bincount(self._columns.object[is_informative], minlength=self.object_count)
        )
        return [int(count[number]) for number in range(self.object_count) if self.orders[number] is not None]

    def method_with(self, searched: int, strategy: str) -> str:
        """Describe the method, given that `searched` objects were left to `strategy`."""
        if self.refuted is not None or not searched:
            return self.method
        return (
            strategy
            if searched == self.object_count
            else f"{self.method}, and {strategy} for {searched} object{'s' if searched > 1 else ''}"
        )

    @cached_property
    def object_count(self) -> int:
        """The number of objects with an operation that may have taken effect."""
        return int(self._columns.object.max(initial=-1, where=~self._columns.failed)) + 1

    @property
    def counts(self) -> dict[str, int]:
        """The counts for a verdict's evidence."""
        failed, is_pending = self._columns.failed, self._columns.ended < 0
        return {
            "shards": self.object_count,
            "pending": int(np.count_nonzero(is_pending)),
            "failed": int(np.count_nonzero(failed)),
            "operations": int(np.count_nonzero(~failed)),
        }

    @property
    def refuted_mask(self) -> Mask:
        """A mask of the operations on the refuted object."""
        assert self.refuted is not None
        mask: Mask = self._columns.object == self.refuted.object
        return mask

    @property
    def refuted_object(self) -> History | None:
        """All operations on the refuted object, if the explanation should be derived from them. Otherwise None."""
        limit = SEARCH_WHOLE_OPERATIONS_MAX if self.rule is None else SMALL_COUNTEREXAMPLE_MAX
        return (
            self._only(self.refuted_mask)
            if self._is_cumulative or np.count_nonzero(self.refuted_mask) <= limit
            else None
        )

    @property
    def refuted_prefix(self) -> History | None:
        """The refuted object's events up to the first impossible one, if results depend on all earlier operations."""
        if not self._is_cumulative:
            return None
        assert self.refuted is not None
        until = self._columns.ended[self.refuted.event]
        pairing = self.history.pairing.take(self.refuted_mask & (self._columns.began < until))
        ends = pairing.completion[(pairing.ended != ABSENT) & (pairing.ended <= until)]
        return self.history.pinned().at_rows(np.concatenate((pairing.invocation, ends)))

    def core(self, *, with_writers: bool) -> History:
        """Return the operations with which the monitor refuted the object."""
        assert self.refuted is not None
        rows, chosen = np.flatnonzero(self.refuted_mask), np.zeros_like(self.refuted_mask)
        core = [*map(int, self.refuted.core), self.refuted.event]
        if "write" in self._op_kinds:  # show the latest write too, because a reader looks for it
            columns, since = self._columns, self._columns.began[self.refuted.event]
            is_write = (columns.kind == self._op_kinds["write"].number) & ~columns.failed
            core += np.flatnonzero(self.refuted_mask & is_write & (columns.ended >= 0) & (columns.ended < since))[
                -1:
            ].tolist()
        if with_writers:
            core = with_origins(self._columns, self._op_kinds.values(), rows, core)
        if self._op_kinds.keys() == {"add", "take", "look"}:
            core = with_elements(self._columns, rows, core)
        chosen[core] = True
        return self._only(chosen)

    @property
    def event(self) -> int:
        """The index of the first impossible event."""
        assert self.refuted is not None
        return int(self.history.columns.index[self.history.pairing.completion[self.refuted.event]])

    @property
    def suspect(self) -> int:
        """The invocation index of the operation that completes at the first impossible event."""
        assert self.refuted is not None
        return int(self.history.columns.index[self.history.pairing.invocation[self.refuted.event]])

    def _only(self, chosen: Mask) -> History:
        pairing = self.history.pairing.take(chosen)
        ends = pairing.completion[pairing.completion != ABSENT]
        return self.history.pinned().at_rows(np.concatenate((pairing.invocation, ends)))


@cache
def _find_algorithm(kind: str) -> ModuleType | None:
    """Return the monitor for a kind of object. Registers, the most common kind, do not import the other monitors."""
    if kind == "register":
        return register
    return ALGORITHMS.get(kind)


def run_monitor(history: History, model: Model[Any], engine: str | None) -> MonitorRun | None:
    """Run the model's monitor on each object of the history. Return None if no monitor applies.

    Raises:
        Contradiction: The monitor found an order that the object rejects.
    """
    acts = acts_as(model)
    while acts is not None and (algorithm := _find_algorithm(acts.kind)) is not None:
        try:
            columns = encode_history(history, model, acts, algorithm.OP_KINDS)
        except NotEncodable:
            acts = acts.otherwise
            continue
        is_native = native.core is not None and engine != "pure"
        outputs = rust_backend.decide(columns, acts.kind) if is_native else python_backend.decide(columns, algorithm)
        if acts.kind == "log":
            outputs = python_backend.decide_remaining(columns, log_matching, outputs)
        return MonitorRun(history, columns, algorithm, outputs)
    return None
