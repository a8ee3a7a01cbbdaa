"""What is decided about a history without a search, and what is left to it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cached_property
from types import ModuleType
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from .... import native
from ....histories.columns import ABSENT
from ....histories.history import History
from ....histories.values import Value
from ....specs.model import Model, acts_as
from . import natively, pure
from .algorithms import ALGORITHMS
from .origins import with_elements, with_origins
from .telling import ToldColumns, columns_of
from .values import Unfit

Integers = npt.NDArray[np.int64]
Chosen = npt.NDArray[np.bool_]

FEW: Final = 200
"""So many operations are looked at together, to tell what should have been answered."""

HANDFUL: Final = 12
"""So many, where none of them can be left out of that."""


class Refutation(NamedTuple):
    """An object that no order explains; operations by their place in the history.

    Attributes:
        object: its number.
        event: the operation that ended with the first impossible event.
        core: some that prove it.
    """

    object: int
    event: int
    core: Sequence[int]


class Settled:
    """What an algorithm said of the objects of a history.

    Attributes:
        history: the history.
        method: how it was decided, in words.
        rule: what a core breaks, where it is no history by itself.
        orders: operations by object, in the order in which they took effect; None where the search has to find it.
        refuted: of the objects that have none, that with the first impossible event.
    """

    def __init__(
        self, history: History, columns: ToldColumns, algorithm: ModuleType, answers: Sequence[pure.Answer]
    ) -> None:
        self.history, self._columns = history, columns
        self.method: str = algorithm.METHOD
        self.rule: str | None = getattr(algorithm, "RULE", None)
        self._deeds = algorithm.DEEDS
        self._adds_up = getattr(algorithm, "ADDS_UP", False)
        self.orders = [None if event is not None else order for order, event in answers]
        refuted = [
            Refutation(number, event, core)
            for number, (core, event) in enumerate(answers)
            if event is not None and core is not None
        ]
        self.refuted = min(refuted, key=lambda each: int(columns.ended[each.event]), default=None)

    @cached_property
    def is_settled(self) -> Chosen:
        """Which operations are on objects that need no search."""
        return np.array([order is not None for order in self.orders], dtype=np.bool_)[self._columns.object]

    @property
    def left(self) -> History:
        """What the search has to decide."""
        return self.history if not self.is_settled.any() else self._only(~self.is_settled)

    @property
    def named_orders(self) -> Iterator[tuple[Value, Integers | None]]:
        """The name of each object, and its order by the indices of invocations; None where the search has to find it."""
        events, begins = self.history.columns, self.history.pairing.invocation
        for number, order in enumerate(self.orders[: self.shards]):
            key = int(self._columns.keys[number])
            name = None if key == ABSENT else events.values[key]
            yield name, None if order is None else events.index[begins[np.asarray(order, dtype=np.int64)]]

    @property
    def observed(self) -> list[int]:
        """For each object that is settled: how many answers could have been others."""
        tells = self._columns.tells
        count = [tells.sum()] if self.shards == 1 else np.bincount(self._columns.object[tells], minlength=self.shards)
        return [int(count[number]) for number in range(self.shards) if self.orders[number] is not None]

    def method_with(self, searched: int, how: str) -> str:
        """How it was decided, where so many objects were left to another method."""
        if self.refuted is not None or not searched:
            return self.method
        return (
            how
            if searched == self.shards
            else f"{self.method}, and a {how} of {searched} object{'s' if searched > 1 else ''}"
        )

    @cached_property
    def shards(self) -> int:
        """How many objects have operations that may have taken effect."""
        return int(self._columns.object.max(initial=-1, where=~self._columns.failed)) + 1

    @property
    def counts(self) -> dict[str, int]:
        """What a verdict rests on, as evidence has it."""
        failed, is_pending = self._columns.failed, self._columns.ended < 0
        return {
            "shards": self.shards,
            "pending": int(np.count_nonzero(is_pending)),
            "failed": int(np.count_nonzero(failed)),
            "operations": int(np.count_nonzero(~failed)),
        }

    @property
    def of_refuted(self) -> Chosen:
        """Which operations are on the object that is refuted."""
        assert self.refuted is not None
        found: Chosen = self._columns.object == self.refuted.object
        return found

    @property
    def refuted_object(self) -> History | None:
        """All of the object that is refuted, where a story is best told from that."""
        few = FEW if self.rule is None else HANDFUL
        return self._only(self.of_refuted) if self._adds_up or np.count_nonzero(self.of_refuted) <= few else None

    @property
    def so_far(self) -> History | None:
        """What was known of that object by the first impossible event, where every operation of it counts."""
        if not self._adds_up:
            return None
        assert self.refuted is not None
        until = self._columns.ended[self.refuted.event]
        pairing = self.history.pairing.take(self.of_refuted & (self._columns.began < until))
        ends = pairing.completion[(pairing.ended != ABSENT) & (pairing.ended <= until)]
        return self.history.pinned().at_rows(np.concatenate((pairing.invocation, ends)))

    def core(self, *, with_writers: bool) -> History:
        """What the algorithm proved it with."""
        assert self.refuted is not None
        mine, chosen = np.flatnonzero(self.of_refuted), np.zeros_like(self.of_refuted)
        core = [*map(int, self.refuted.core), self.refuted.event]
        if "write" in self._deeds:  # a reader looks for the last one, whichever proves it
            told, since = self._columns, self._columns.began[self.refuted.event]
            is_write = (told.deed == self._deeds["write"].number) & ~told.failed
            core += np.flatnonzero(self.of_refuted & is_write & (told.ended >= 0) & (told.ended < since))[-1:].tolist()
        if with_writers:
            core = with_origins(self._columns, self._deeds.values(), mine, core)
        if self._deeds.keys() == {"add", "take", "look"}:
            core = with_elements(self._columns, mine, core)
        chosen[core] = True
        return self._only(chosen)

    @property
    def event(self) -> int:
        """The index of the first impossible event."""
        assert self.refuted is not None
        return int(self.history.columns.index[self.history.pairing.completion[self.refuted.event]])

    @property
    def suspect(self) -> int:
        """The index of the invocation that it completes."""
        assert self.refuted is not None
        return int(self.history.columns.index[self.history.pairing.invocation[self.refuted.event]])

    def _only(self, chosen: Chosen) -> History:
        """The events of these operations."""
        pairing = self.history.pairing.take(chosen)
        ends = pairing.completion[pairing.completion != ABSENT]
        return self.history.pinned().at_rows(np.concatenate((pairing.invocation, ends)))


def settled(history: History, model: Model[Any], engine: str | None) -> Settled | None:
    """What can be said of the objects of this history without a search; None where no algorithm applies.

    Raises:
        Contradiction: an algorithm found an order that the object does not follow.
    """
    acts = acts_as(model)
    while acts is not None and acts.kind in ALGORITHMS:
        algorithm = ALGORITHMS[acts.kind]
        try:
            columns = columns_of(history, model, acts, algorithm.DEEDS)
        except Unfit:
            acts = acts.otherwise
            continue
        is_native = native.core is not None and engine != "pure"
        answers = natively.decide(columns, acts.kind) if is_native else pure.decide(columns, algorithm)
        return Settled(history, columns, algorithm, answers)
    return None
