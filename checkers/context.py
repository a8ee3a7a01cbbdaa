"""What a counter-example needs beside it, so that whoever checks its operations alone finds them refuted, too.

A part of a history may be taken for something else than the whole: of a set of writes, one read that shows a single value looks
like a register's. Then the operations that tell what the whole is about belong to the counter-example.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any, Final, TypeAlias

import numpy as np

from ..histories.errors import UpheldError
from ..histories.event import PHASES, Operation
from ..histories.history import History
from ..specs.consistency.lattice import Contradiction
from .minimal import minimal_history
from .verdict import Anomaly, Refuted, Verdict

CONTEXT_MAX: Final = 1024
"""A counter-example gets no more operations than this for its context."""

REDUCED_MAX: Final = 64
"""A context of more operations is not made smaller: that takes time in their square."""

Ask: TypeAlias = "Callable[[History], Verdict]"


def proven_by_itself(history: History, verdict: Refuted, ask: Ask, *, by_any_kind: bool = False) -> Refuted:
    """The verdict, with a counter-example that is refuted for the same reason when it is checked alone.

    Args:
        history: as it was recorded.
        verdict: on all of it.
        ask: what is said of a part of it, asked in the same way.
        by_any_kind: whether an anomaly of another kind proves the same: a stale read is not linearizable, either.
    """
    anomaly = verdict.anomaly
    if anomaly.history is None:
        return verdict

    def proves(part: History) -> bool:
        return len(part) == len(history) or _shows(ask, part, None if by_any_kind else anomaly.kind)

    phases = history.of(PHASES)
    least, told = _part(history, phases, anomaly.history.operations), _part(history, phases, anomaly.operations)
    if proves(told) and (len(told) == len(least) or proves(least)):
        return replace(verdict, anomaly=replace(anomaly, history=least))
    context = _context(history, told, proves)
    part = _part(history, least, (*told.operations, *context))
    return replace(verdict, anomaly=_within(anomaly, context, part)) if proves(part) else verdict


def _shows(ask: Ask, part: History, kind: str | None) -> bool:
    """Whether a part is refuted, by this kind of anomaly and not for the lack of what was left out."""
    try:
        verdict = ask(part)
    except (UpheldError, Contradiction):  # it is taken for something that it is not
        return False
    return isinstance(verdict, Refuted) and kind in {None, verdict.anomaly.kind}


def _part(history: History, part: History, operations: Iterable[Operation] = ()) -> History:
    """The events of a part and of some operations, as they were recorded."""
    wanted = {index for each in operations for index in (each.invocation, each.completion) if index is not None}
    rows = np.isin(history.columns.index, [*part.columns.index.tolist(), *wanted])
    return history.at_rows(np.flatnonzero(rows).tolist())


def _context(history: History, told: History, proves: Callable[[History], bool]) -> Sequence[Operation]:
    """As few other operations as it takes, if it takes no more than CONTEXT_MAX."""
    if proves(told):
        return ()
    others, size = _by_use(history.without(told.operations).operations), 1
    while size < min(len(others), CONTEXT_MAX) and not proves(_part(history, told, others[:size])):
        size *= 2
    context = others[:size]
    if len(context) > REDUCED_MAX:
        return context
    core = {operation.invocation for operation in told.operations}
    enough = minimal_history(
        _part(history, told, context),
        lambda part: core <= {operation.invocation for operation in part.operations} and proves(part),
    )
    return [operation for operation in enough.operations if operation.invocation not in core]


def _by_use(operations: Sequence[Operation]) -> list[Operation]:
    """One of each form first, since the form tells what is meant; then all others."""
    first: dict[Any, Operation] = {}
    for each in operations:
        first.setdefault((each.action, each.outcome, type(each.argument), type(each.result)), each)
    examples = {operation.invocation for operation in first.values()}
    return [*first.values(), *(each for each in operations if each.invocation not in examples)]


def _within(anomaly: Anomaly, context: Sequence[Operation], part: History) -> Anomaly:
    """The anomaly with its context, and the part of the history that holds both."""
    if not context:
        return replace(anomaly, history=part)
    from .invariants.invariant import QUOTED_MAX, quote  # noqa: PLC0415  # slow to import, and most histories need none

    quoted = [f"  {quote(operation)}" for operation in context[:QUOTED_MAX]]
    more = [f"  and {len(context) - QUOTED_MAX} more"] if len(context) > QUOTED_MAX else []
    story = (*anomaly.story, "What these operations mean is known from others:", *quoted, *more)
    operations = sorted((*anomaly.operations, *context), key=lambda operation: operation.invocation)
    return replace(anomaly, story=story, operations=tuple(operations), history=part)
