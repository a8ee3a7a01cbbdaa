"""What proves a verdict is checked once more, by something that had no part in finding it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from ...histories.history import History
from ...specs.consistency.lattice import Contradiction
from ...specs.model import Model
from .classes import classes_of
from .prepare import Forms, Shard, prepare

STEPS_MAX: Final = 2_000
"""So many steps of brute force are spent on a counter-example, and two for each of its operations."""


def must_have_no_order(part: History, model: Model[Any], method: str) -> None:
    """Refute a counter-example by brute force, which asks the model alone.

    Raises:
        Contradiction: it has an order.
    """
    case = prepare(part, model)
    if all(_has_order(each, case.forms) for each in case.shards):
        raise Contradiction(f"by {method} it is not linearizable, and brute force finds an order of what proves it")


def must_have_none_from(starts: Sequence[Any], part: Shard, forms: Forms) -> None:
    """The same from the states that one of its operations tells; from the start that one alone would refute it.

    Raises:
        Contradiction: it has an order.
    """
    if _has_order(part, forms, starts):
        raise Contradiction("by a late start it is not linearizable, and brute force finds an order from there")


def _has_order(shard: Shard, forms: Forms, starts: Sequence[Any] = ()) -> bool:
    return classes_of(shard, forms, STEPS_MAX + 2 * len(shard), largest=1, starts=starts).stuck is None
