"""Assumptions about what a history omits: the initial state of its objects, and clients that were not recorded."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from ..histories.event import Kind, Missing
from ..histories.history import History
from ..histories.values import Value, identity
from ..specs.model import Model
from ..specs.objects.configurable_counter import ConfigurableCounter
from ..specs.objects.counter import Counter
from .linearizability.prepare import call_of, without_unknown_reads
from .reads_from.relation import Outside
from .verdict import Refuted, Undecided, Verdict


def with_initial_value(history: History, initial: Value | Missing) -> History:
    """Return the same history with `initial` as the initial value of its objects."""
    header = msgspec.structs.replace(history.header, initial=initial)
    return history.replace(header=header)


def possible_initial_values(verdict: Refuted, model: Model[Any] | None, history: History) -> list[Value]:
    """Return plausible initial values: those that the anomaly's operations read or compared against.

    For a counter, return the values that would explain the first observed sum.
    """
    if isinstance(model, Counter | ConfigurableCounter):
        operations = without_unknown_reads(history).operations
        results = [(call_of(model, each), each.result) for each in operations if each.outcome is Kind.OK]
        return [value for value in dict.fromkeys(model.may_begin(results)) if value != model.initial()]
    candidates: dict[Any, Value] = {}
    for operation in verdict.anomaly.operations:
        if operation.outcome is not Kind.OK:
            continue
        if not isinstance(operation.result, bool | Missing) and operation.result is not None:
            candidates.setdefault(identity(operation.result), operation.result)
        if operation.action == "cas" and isinstance(operation.argument, tuple) and operation.argument:
            candidates.setdefault(identity(operation.argument[0]), operation.argument[0])
    return list(candidates.values())


# --- anomalies of workload checkers that an incomplete history may explain

EXPLAINED_BY_INITIAL_STATE: Final = frozenset(
    {
        "aborted-read",
        "dequeued-before-enqueue",
        "dequeued-twice",
        "impossible-sum",
        "phantom",
        "thin-air-read",
        "too-high",
        "too-low",
        "unexpected-account",
        "unexpected-element",
    }
)
"""Anomaly kinds that an unknown initial state may explain."""

EXPLAINED_BY_OTHER_CLIENTS: Final = EXPLAINED_BY_INITIAL_STATE | {
    "future-read",
    "lost-write",
    "poll-skip",
    "int-poll-skip",
}
"""Anomaly kinds that unrecorded clients may explain."""


def allow_for_omissions(verdict: Verdict, outside: Outside) -> Verdict:
    """Return `verdict`, or Undecided if what `outside` allows the history to omit could explain its anomaly."""
    if outside == "nothing" or not isinstance(verdict, Refuted):
        return verdict
    anomaly = verdict.anomaly
    is_explained = anomaly.kind in (EXPLAINED_BY_INITIAL_STATE if outside == "start" else EXPLAINED_BY_OTHER_CLIENTS)
    if not is_explained and not (outside == "anything" and verdict.checker == "total-queue"):
        return verdict
    cause = "the initial state" if outside == "start" else "a client outside the excerpt"
    return Undecided(
        f"{anomaly.explanation[0].rstrip(':')}, which {cause} may explain",
        checker=verdict.checker,
        method=verdict.method,
        operations=verdict.operations,
        notes=verdict.notes,
        advice=verdict.advice,
    )
