"""Adding context to a counterexample, so that it is also refuted when it is checked by itself.

Model inference may interpret a part of a history differently from the whole. For example, a read of a set with one
value looks like a read of a register. The operations that resolve the ambiguity then belong to the counterexample.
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
from .operation_table import format_operation_table
from .parts import positions_of
from .verdict import Anomaly, Refuted, Verdict

CONTEXT_MAX: Final = 1024
"""Maximum number of context operations to add to a counterexample."""

SHRINK_CONTEXT_MAX: Final = 64
"""Maximum size of a context that is shrunk. Shrinking takes quadratic time."""

LISTED_MAX: Final = 12
"""Maximum number of context operations that an explanation lists."""

PartChecker: TypeAlias = "Callable[[History], Verdict]"


def make_self_contained(
    history: History, verdict: Refuted, check_part: PartChecker, *, by_any_kind: bool = False
) -> Refuted:
    """Return `verdict` with a counterexample that is refuted for the same reason when it is checked alone.

    Args:
        history: The history as it was recorded.
        verdict: The verdict on the whole history.
        check_part: Checks a part of the history with the same options.
        by_any_kind: Whether an anomaly of another kind counts, as a stale read does for linearizability.
    """
    anomaly = verdict.anomaly
    if anomaly.history is None:
        return verdict

    def is_refuted(part: History) -> bool:
        return len(part) == len(history) or _is_refuted_by(check_part, part, None if by_any_kind else anomaly.kind)

    phases = history.of(PHASES)
    minimal, displayed = (
        _subhistory(history, phases, anomaly.history.operations),
        _subhistory(history, phases, anomaly.operations),
    )
    is_shown = is_refuted(displayed)
    if not is_shown and anomaly.beside:  # an operation that is only shown for context may hide the anomaly
        essential = _subhistory(history, phases, (each for each in anomaly.operations if each not in anomaly.beside))
        is_shown = is_refuted(essential)
        displayed = essential if is_shown else displayed
    if is_shown and (len(displayed) == len(minimal) or is_refuted(minimal)):
        return replace(verdict, anomaly=replace(anomaly, history=minimal))
    context = _find_context(history, displayed, is_refuted)
    # The checker's own counterexample may have further operations, which make the inference doubt again.
    for base in (minimal, displayed):
        part = _subhistory(history, base, (*displayed.operations, *context))
        if is_refuted(part):
            return replace(verdict, anomaly=_with_context(anomaly, context, part))
    return verdict


def _is_refuted_by(check_part: PartChecker, part: History, kind: str | None) -> bool:
    """Return whether `part` is refuted by an anomaly of this kind, and not merely because operations are missing."""
    try:
        verdict = check_part(part)
    except UpheldError, Contradiction:  # inference chose the wrong model for the part
        return False
    return isinstance(verdict, Refuted) and kind in {None, verdict.anomaly.kind}


def _subhistory(history: History, part: History, operations: Iterable[Operation] = ()) -> History:
    """Return the recorded events of `part` and of `operations`."""
    event_indices = {index for each in operations for index in (each.invocation, each.completion) if index is not None}
    rows = np.isin(history.columns.index, [*part.columns.index.tolist(), *event_indices])
    return history.at_rows(np.flatnonzero(rows).tolist())


def _find_context(history: History, displayed: History, is_refuted: Callable[[History], bool]) -> Sequence[Operation]:
    """Return a minimal set of further operations, at most CONTEXT_MAX, with which `displayed` is refuted by itself."""
    if is_refuted(displayed):
        return ()
    others, size = _examples_first(history.without(displayed.operations).operations), 1
    while size < min(len(others), CONTEXT_MAX) and not is_refuted(_subhistory(history, displayed, others[:size])):
        size *= 2
    context = others[:size]
    if len(context) > SHRINK_CONTEXT_MAX:
        return context
    core = {operation.invocation for operation in displayed.operations}
    shrunk = minimal_history(
        _subhistory(history, displayed, context), is_refuted, context=lambda _: displayed.operations
    )
    return [operation for operation in shrunk.operations if operation.invocation not in core]


def _examples_first(operations: Sequence[Operation]) -> list[Operation]:
    """Sort one operation of each shape to the front, because inference depends on the shapes."""
    first: dict[Any, Operation] = {}
    for each in operations:
        first.setdefault((each.action, each.outcome, type(each.argument), type(each.result)), each)
    examples = {operation.invocation for operation in first.values()}
    return [*first.values(), *(each for each in operations if each.invocation not in examples)]


def _with_context(anomaly: Anomaly, context: Sequence[Operation], part: History) -> Anomaly:
    if not context:
        return replace(anomaly, history=part)
    if len(context) > SHRINK_CONTEXT_MAX:  # it was not shrunk, so most of it is unrelated
        remark = "These operations show this anomaly only together with others, which are too many to list."
        return replace(anomaly, explanation=(*anomaly.explanation, remark), history=part)
    first_number = len(positions_of("operation", anomaly.parts)) + 1
    rows = format_operation_table(context[:LISTED_MAX], part, first_number=first_number)
    more = [f"  and {len(context) - LISTED_MAX:,} more"] if len(context) > LISTED_MAX else []
    explanation = (*anomaly.explanation, "Other operations that determine what these mean:", *rows, *more)
    operations = sorted((*anomaly.operations, *context), key=lambda operation: operation.invocation)
    return replace(anomaly, explanation=explanation, operations=tuple(operations), history=part)
