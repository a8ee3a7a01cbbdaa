"""The definition of a fault kind, and common validators for its fields."""

from __future__ import annotations

from collections.abc import Callable

import msgspec

from ..plan import Fault
from .generator import FaultGenerator


def _always_valid(_: Fault) -> str:
    return ""


def needs_amount(fault: Fault) -> str:
    """Return an error message if the fault has no `amount_ns`, and "" otherwise."""
    return "" if fault.amount_ns else "needs an `amount_ns` above 0"


def needs_one_node(fault: Fault) -> str:
    """Return an error message unless the fault names one node or targets that of its trigger, and "" otherwise."""
    targets_trigger_node = fault.on is not None and not fault.nodes
    return "" if len(fault.nodes) == 1 or targets_trigger_node else "must name exactly one node"


def needs_rate(fault: Fault) -> str:
    """Return an error message if the fault's `rate` is not a probability, and "" otherwise."""
    return "" if 0 <= fault.rate <= 1 else "needs a `rate` between 0 and 1"


class FaultKind(msgspec.Struct, frozen=True, kw_only=True):
    """A kind of fault. Each runtime implements it separately; see `simulator.faults` for the simulator.

    Its effects on messages and nodes are declared in `histories.fault_traits`, where checkers can read them.

    Attributes:
        name: The name used in plans, budgets and reports.
        does: A one-sentence description of the effect.
        inverse: A one-sentence description of what happens when the fault ends, or "" if it is permanent.
        reads: The fields of `plan.Fault` that it uses, besides those for its start and end.
        draw: Draws one fault or a related series. Returns an empty list if the fault budget does not allow it.
        problem: Validates a fault. Returns an error message, to be printed after the fault's name, or "".
        draws_max: The maximum number of draws per plan.
        weight: The relative probability that a plan includes this kind.
    """

    name: str
    does: str
    inverse: str
    reads: tuple[str, ...]
    draw: Callable[[FaultGenerator], list[Fault]]
    problem: Callable[[Fault], str] = _always_valid
    draws_max: int = 4
    weight: int = 1
