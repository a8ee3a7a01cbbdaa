"""Validation of upheld verdicts against session order when clock error hides that order.

Widening intervals by the clock error can make consecutive operations of a session overlap, so real-time order no longer
implies session order. A refutation stays valid. An upheld verdict must also respect session order, either through its
witness or through a second check in one order that keeps sessions sequential.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import chain, pairwise
from typing import Any

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import identity
from ..graphs import topological_sort
from ..verdict import Undecided, Upheld, Verdict, finding_fields


def confirm_session_order(history: History, verdict: Verdict, check: Callable[[History], Verdict]) -> Verdict:
    """Return the verdict, or Undecided if it may be upheld only because session order was lost.

    Args:
        history: The checked history.
        verdict: The verdict under the widened real-time order.
        check: Checks the same events under another real-time order.
    """
    if not isinstance(verdict, Upheld) or history.keeps_own_order:
        return verdict
    orders = getattr(verdict.witness, "orders", None)
    if orders is not None and has_common_order(history, [order[order >= 0].tolist() for _, order in orders]):
        return verdict
    exact_verdict = check(history.as_sequential())
    if isinstance(exact_verdict, Upheld):
        return exact_verdict
    reason = "the clock error is too large to determine whether a valid order also respects session order"
    if history.header.resolution_ns or not history.header.clock_error_ns:  # equal times also hide session order
        reason = (
            "the times are too coarse to determine whether a valid order also respects each client's order; "
            "log the start and the end of each operation with more digits"
        )
    return Undecided(
        reason,
        **finding_fields(verdict, evidence={}),
    )


def has_common_order(history: History, orders: Iterable[Sequence[int]]) -> bool:
    """Return whether one total order extends real-time order, session order and all of `orders`. O(n log n).

    Each element of `orders` lists the operations on one object by invocation index.
    """
    operations = {each.invocation: each for each in history.operations if each.outcome is not Kind.FAIL}
    moments = sorted(
        chain(
            ((each.began, False, index) for index, each in operations.items()),
            ((each.ended, True, index) for index, each in operations.items() if each.ended is not None),
        )
    )
    successors: dict[int, list[int]] = {}
    for place, (_, is_end, index) in enumerate(moments):
        moment = -1 - place  # negative, to differ from operation indices
        successors.setdefault(moment, []).append(moment - 1)
        source, target = (index, moment) if is_end else (moment, index)
        successors.setdefault(source, []).append(target)
    latest: dict[Any, Operation] = {}
    for each in history.operations:
        if each.invocation not in operations:
            continue
        previous = latest.get(identity(each.session))
        if previous is not None and (previous.completed_ns or 0) <= (each.invoked_ns or 0):
            successors.setdefault(previous.invocation, []).append(each.invocation)
        if each.ended is not None:
            latest[identity(each.session)] = each
    for order in orders:
        for one, other in pairwise(order):
            successors.setdefault(one, []).append(other)
    _, cyclic = topological_sort(successors)
    return not cyclic
