"""The entry point of inference: take the model from the caller, the header or the operations, and normalize the history."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any, Final

import msgspec

from ...histories.history import History
from ...specs.model import Model, model_name
from ...specs.objects.base import BuiltinModel
from ...specs.objects.counter import Counter
from ...specs.objects.registry import MODELS, model_named
from ..verdict import Checker
from .counters import infer_counter
from .hints import find_type_mismatch, suggest_omitting, text_and_numbers
from .locks import ACTIONS as LOCKS
from .locks import infer_lock
from .names import known_actions, with_found_start, with_standard_names
from .requests import normalize
from .revision import Unclear
from .shapes import NOTHING, Shapes
from .transactions import (
    LOGS,
    READS_AND_WRITES,
    TRANSACTION,
    are_opaque,
    as_transactions,
    has_empty_results,
    look_for_long_forks,
    step_names,
    with_plain_steps,
)
from .workloads import WRITES, KnownWorkload, guess_workload, log, long_forks, match_workload

CELLS: Final = frozenset({"read", "get", "write", "put", "cas", "delete", "txn"})
"""The actions of objects that hold a single value per key."""


@dataclass(frozen=True, kw_only=True)
class InferenceResult:
    """A normalized history, with the model or checker that applies to it.

    Attributes:
        history: The same events, with keys, arguments and results in the form that the checkers expect.
        model: The model for linearizability, or None if there is none.
        checker: The workload checker that replaces linearizability, or None.
        name: The name of the model or workload, for output.
        notes: The interpretations that were made. Show them with every verdict that depends on them.
        problem: Why the history cannot be checked and what to do, or "". A problem makes the verdict undecided.
        is_of_cells: Whether the history reads and writes registers, as checkers of other consistency models require.
    """

    history: History
    model: Model[Any] | None = None
    checker: Checker | None = None
    name: str = ""
    notes: tuple[str, ...] = ()
    problem: str = ""
    is_of_cells: bool = False


def infer(history: History, model: Model[Any] | str | None = None) -> InferenceResult:
    """Determine the model or workload of a history, and normalize the history for its checkers.

    Args:
        history: The recorded history.
        model: The model, if the user chose one; otherwise the header or the operations determine it. A user's own
            model, and
            a built-in one that sets `takes_raw_history`, receives the history unchanged.

    Raises:
        UsageError: There is no model with the given name.
        MalformedHistory: The history is malformed.
    """
    named = history.header.model if model is None else None
    if named is not None and named not in MODELS:
        problem = f"the header names the unknown model {named}; the models are {', '.join(MODELS)}"
        return InferenceResult(history=history, problem=problem, is_of_cells=Shapes(history).actions <= CELLS)
    declared = model if named is None else named
    known = model_named(declared) if isinstance(declared, str) else declared
    is_builtin = type(known) in MODELS.values()
    if known is not None and (not is_builtin or (isinstance(known, BuiltinModel) and known.takes_raw_history)):
        return InferenceResult(history=history, model=known, name=model_name(known))
    found = _normalize(history, known)
    if found.problem and not found.name and known is None:
        return replace(found, problem=suggest_omitting(history, _name_of) or found.problem)
    unknown = [] if known is None or named is None else sorted(Shapes(found.history).actions - known.actions)
    if unknown and not found.problem:
        return replace(found, problem=f"the header names the model {named}, which does not have {', '.join(unknown)}")
    return found


def _name_of(history: History) -> str:
    """Return the name of the history's model or workload, or "" if it cannot be checked."""
    found = _normalize(history, None)
    return "" if found.problem else found.name


def _normalize(history: History, known: Model[Any] | None) -> InferenceResult:
    """Normalize the history for the `known` model, or for the one that its operations suggest."""
    shapes = Shapes(history)
    words = step_names(shapes)
    if (
        words & {"read", "write"}
        or (words and has_empty_results(shapes))
        or (not words and shapes.actions == {TRANSACTION})
    ):
        shapes = Shapes(with_plain_steps(history))
        words = step_names(shapes)
    if words:
        return _of_transactions(shapes, words, known)
    if known is None and are_opaque(shapes):
        problem = (
            'no checker for this yet: transactions that are not lists of reads and writes, such as [["r","x",null]]'
        )
        return InferenceResult(history=history, name="transactions", problem=problem)
    history, begins = with_found_start(history)
    if (counted := _of_counters(history, known)) is not None:
        return replace(counted, notes=(*begins, *counted.notes))
    history, renamed = with_standard_names(history, known_actions() if known is None else known.actions)
    if Shapes(history).actions <= LOCKS and shapes.actions:
        return _of_locks(history, known, renamed)
    history, notes, problem = normalize(history)
    shapes = Shapes(history)
    workload = _named(known) if known is not None else match_workload(shapes) or guess_workload(shapes)
    problem = problem or workload.problem or ("" if workload.name == WRITES else find_type_mismatch(shapes))
    return InferenceResult(
        history=history,
        model=workload.model,
        checker=workload.checker,
        name=workload.name,
        notes=(*begins, *renamed, *notes, *filter(None, (workload.note,)), *text_and_numbers(shapes)),
        problem=problem,
        is_of_cells=workload.checker is None and shapes.actions <= CELLS and not problem,
    )


def _of_counters(history: History, known: Model[Any] | None) -> InferenceResult | None:
    if known is not None and not isinstance(known, Counter):
        return None
    try:
        found = infer_counter(history, known)
    except Unclear as unclear:
        return InferenceResult(history=history, name="counter", problem=str(unclear))
    if found is None:
        return None
    normalized, workload = found
    return InferenceResult(
        history=normalized, model=workload.model, checker=workload.checker, name=workload.name, notes=(workload.note,)
    )


def _of_locks(history: History, known: Model[Any] | None, notes: tuple[str, ...]) -> InferenceResult:
    model, shapes = known, Shapes(history)
    if model is None or not (shapes.arguments(*LOCKS) <= NOTHING and shapes.results(*LOCKS) <= {bool}):
        try:
            history, mutex, note = infer_lock(history)
        except Unclear as unclear:
            return InferenceResult(history=history, name="mutex", problem=str(unclear))
        model, notes = (mutex, (*notes, note)) if known is None else (known, notes)
    header = msgspec.structs.replace(history.header, model=model_name(model))  # so that an excerpt gets the same model
    history = History(history.columns, header=header, notes=history.notes, path=history.path, lines=history.lines)
    return InferenceResult(history=history, model=model, name=model_name(model), notes=notes)


def _of_transactions(shapes: Shapes, words: frozenset[str], known: Model[Any] | None) -> InferenceResult:
    history = as_transactions(shapes.history) if words <= READS_AND_WRITES else shapes.history
    if known is not None:
        workload = _named(known)
    elif words <= LOGS:
        workload = log()
    elif not words <= READS_AND_WRITES:
        steps = ", ".join(sorted(words))
        workload = KnownWorkload(
            "transactions", problem=f"no checker for this yet: transactions that consist of {steps}"
        )
    else:
        workload = long_forks() if look_for_long_forks(shapes) else guess_workload(Shapes(history))
    return InferenceResult(
        history=history,
        model=workload.model,
        checker=workload.checker,
        name=workload.name,
        notes=tuple(filter(None, (workload.note,))),
        problem=workload.problem,
        is_of_cells=words <= READS_AND_WRITES,
    )


def _named(model: Model[Any]) -> KnownWorkload:
    return KnownWorkload(model_name(model), model=model)
