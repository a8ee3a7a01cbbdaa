"""What proves a verdict is checked once more, by something that had no part in finding it."""

from __future__ import annotations

from typing import Any, Final

from ...histories.history import History
from ...specs.consistency.lattice import Contradiction
from ...specs.model import Model
from .classes import classes_of
from .prepare import prepare

STEPS_MAX: Final = 2_000
"""So many steps of brute force are spent on a counter-example, and two for each of its operations."""


def must_have_no_order(part: History, model: Model[Any], method: str) -> None:
    """Refute a counter-example by brute force, which asks the model alone.

    Raises:
        Contradiction: it has an order.
    """
    case = prepare(part, model)
    if all(classes_of(each, case.forms, STEPS_MAX + 2 * len(each), largest=1).stuck is None for each in case.shards):
        raise Contradiction(f"by {method} it is not linearizable, and brute force finds an order of what proves it")
