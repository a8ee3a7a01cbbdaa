"""Recognition of runs that write nothing and read nothing, which say too little to be refuted."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from ...histories.values import Value
from ...specs.model import Model
from .counters import READ_NAMES
from .grammar import READ_ACTIONS, is_empty
from .names import plain_name
from .stored import initial_values
from .transactions import TRANSACTION
from .view import OperationView


def is_empty_run(view: OperationView, model: Model[Any] | None) -> bool:
    """Return whether the history only reads, finds nothing, and is not known to start with anything."""
    if not all(map(is_empty, initial_values(view, model))):
        return False
    if view.actions == {TRANSACTION}:
        steps = _steps(view.distinct_arguments(*view.actions), view.distinct_results(*view.actions))
        return all(isinstance(step, tuple) and step[:1] == ("r",) and is_empty(step[-1]) for step in steps)
    only_reads = all(action in READ_ACTIONS or plain_name(action) in READ_NAMES for action in view.actions)
    return only_reads and all(map(is_empty, view.distinct(view.result).values()))


def _steps(*columns: Sequence[Value]) -> Iterator[Value]:
    return (step for column in columns for each in column for step in (each if isinstance(each, tuple) else (each,)))
