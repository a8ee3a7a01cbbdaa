"""What is upheld where clocks are so far apart that places in real time lose what each session did one after the other.

With intervals widened by the error of the clocks, two operations of one session may overlap, and an order of places may be
unable to say that they do not. What such an order refutes is refuted. What it upholds has to be held to the order of each
session, too: by the order that was found, or by one of the ways in which everything may have been in time.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import chain, pairwise
from typing import Any

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import identity
from ..graphs import topological
from ..verdict import Undecided, Upheld, Verdict, finding_of


def in_own_order(history: History, verdict: Verdict, check: Callable[[History], Verdict]) -> Verdict:
    """The verdict, where it is not upheld only because the order of a session was lost.

    Args:
        history: what was checked.
        verdict: what was found by places in real time.
        check: finds it for the same events in another order of time.
    """
    if not isinstance(verdict, Upheld) or history.keeps_own_order:
        return verdict
    orders = getattr(verdict.witness, "orders", None)
    if orders is not None and fits_together(history, [order[order >= 0].tolist() for _, order in orders]):
        return verdict
    again = check(history.as_timed())
    if isinstance(again, Upheld):
        return again
    return Undecided(
        "the clocks may be so far apart that nobody can tell whether what each session did one after the other fits in",
        **finding_of(verdict, evidence={}),
    )


def fits_together(history: History, orders: Iterable[Sequence[int]]) -> bool:
    """Whether one order of all operations has real time, the order of each session, and these orders. O(n log n).

    They are orders of the operations on each object, which go by the index of their invocation.
    """
    operations = {each.invocation: each for each in history.operations if each.outcome is not Kind.FAIL}
    moments = sorted(
        chain(
            ((each.began, False, index) for index, each in operations.items()),
            ((each.ended, True, index) for index, each in operations.items() if each.ended is not None),
        )
    )
    after: dict[int, list[int]] = {}
    for place, (_, is_end, index) in enumerate(moments):
        moment = -1 - place  # below the indices of operations
        after.setdefault(moment, []).append(moment - 1)
        before, behind = (index, moment) if is_end else (moment, index)
        after.setdefault(before, []).append(behind)
    latest: dict[Any, Operation] = {}
    for each in history.operations:
        if each.invocation not in operations:
            continue
        before_it = latest.get(identity(each.session))
        if before_it is not None and (before_it.completed_ns or 0) <= (each.invoked_ns or 0):
            after.setdefault(before_it.invocation, []).append(each.invocation)
        if each.ended is not None:
            latest[identity(each.session)] = each
    for order in orders:
        for one, other in pairwise(order):
            after.setdefault(one, []).append(other)
    _, cyclic = topological(after)
    return not cyclic
