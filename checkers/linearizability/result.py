"""The result type that all linearizability strategies share."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, Literal, NamedTuple, TypeAlias

import msgspec
import numpy as np
import numpy.typing as npt

from .subhistory import Subhistory

SMALL_COUNTEREXAMPLE_MAX: Final = 12
"""A counterexample with at most this many operations is shown as it is, without looking for a shorter one."""

Order: TypeAlias = Sequence[int] | npt.NDArray[np.uint32]


class Segment(NamedTuple):
    """A part of a subhistory whose refutation also refutes the whole.

    Attributes:
        subhistory: The operations of the part.
        starts: The codes of the states to search from.
        anchor: The invocation of the operation that determines `starts`, or None if they are the initial states.
    """

    subhistory: Subhistory
    starts: Sequence[int]
    anchor: int | None = None


class StrategyResult(msgspec.Struct, frozen=True, kw_only=True):
    """The result of running one linearizability strategy on one object.

    Operations are indices into the subhistory, or into the whole history for a monitor. The results of order repair and
    beam search are provisional until `Progress` has confirmed them.

    Attributes:
        outcome: "undecided" if the strategy does not apply or reached its step or memory limit.
        steps: The number of steps used.
        order: The linearization, or None unless the outcome is "upheld".
        stuck_at: The operation whose completion the strategy could not get past, or None if there is none. After a
            search, the history is verified up to that completion.
        stuck_states: The sorted codes of the states in which the search got stuck there.
        prefix: The partial order that order repair had built when it got stuck.
        proof: The operations with which a monitor or order repair refuted the object.
        segment: A part that the search refuted by itself, if one is known.
        is_repaired: Whether order repair decided the object.
    """

    outcome: Literal["upheld", "refuted", "undecided"]
    steps: int
    order: Order | None = None
    stuck_at: int | None = None
    stuck_states: Sequence[int] = ()
    prefix: Order = ()
    proof: Sequence[int] = ()
    segment: Segment | None = None
    is_repaired: bool = False

    @property
    def decided(self) -> bool:
        """Whether the object is upheld or refuted."""
        return self.outcome != "undecided"

    @property
    def refuted(self) -> bool:
        """Whether the object has no linearization."""
        return self.outcome == "refuted"


NOT_RUN: Final = StrategyResult(outcome="undecided", steps=0)
