"""Independent confirmation of counterexamples by brute force."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from ...histories.history import History
from ...specs.consistency.lattice import Contradiction
from ...specs.model import Model
from .brute_force import search_classes
from .prepare import SignatureTable, prepare
from .subhistory import Subhistory

STEPS_MAX: Final = 2_000
"""Base step limit for confirming a counterexample. Each of its operations adds two steps."""


def confirm_counterexample(part: History, model: Model[Any], method: str) -> None:
    """Confirm a counterexample with a brute-force search that depends only on the model.

    Raises:
        Contradiction: The counterexample has a linearization.
    """
    case = prepare(part, model)
    if all(_has_order(each, case.signatures) for each in case.subhistories):
        raise Contradiction(f"{method} refuted the history, but brute force finds an order of the counterexample")


def confirm_anchored_counterexample(starts: Sequence[Any], part: Subhistory, signatures: SignatureTable) -> None:
    """Confirm an anchored counterexample from the anchor's states. From the initial state, the anchor alone would fail.

    Raises:
        Contradiction: The counterexample has a linearization.
    """
    if _has_order(part, signatures, starts):
        raise Contradiction("a restart from an anchor refuted the history, but brute force finds an order from there")


def _has_order(subhistory: Subhistory, signatures: SignatureTable, starts: Sequence[Any] = ()) -> bool:
    return (
        search_classes(subhistory, signatures, STEPS_MAX + 2 * len(subhistory), largest=1, starts=starts).stuck is None
    )
