"""The entry point of inference: choose the model of a history, and normalize the history for it.

The model comes from the caller, or else from the header, or else from the operations.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

import msgspec

from ...histories.history import History
from ...specs.model import Model, model_name
from ...specs.objects.base import BuiltinModel
from ...specs.objects.counter import Counter
from ...specs.objects.registry import MODELS, model_named
from .counters import infer_counter
from .hints import find_type_mismatch, note_type_confusion, suggest_omitting
from .locks import ACTIONS as LOCK_ACTIONS
from .locks import infer_lock
from .names import known_actions, with_observed_initial, with_standard_names
from .requests import normalize
from .result import InferenceResult
from .revision import Unclear
from .shapes import NOTHING, Shapes
from .transactions import (
    LOG_STEPS,
    READS_AND_WRITES,
    TRANSACTION,
    are_opaque,
    as_transactions,
    has_empty_results,
    is_long_fork_workload,
    normalize_steps,
    step_names,
)
from .versions import infer_versioned
from .workloads import WRITE_SET_NAME, KnownWorkload, guess_workload, log, long_forks, match_workload

REGISTER_ACTIONS: Final = frozenset({"read", "get", "write", "put", "cas", "delete", "txn"})
"""The actions of objects that hold a single value per key."""


def infer(
    history: History, model: Model[Any] | str | None = None, *, actions: Mapping[str, str] | None = None
) -> InferenceResult:
    """Determine the model or workload of a history, and normalize the history for its checkers.

    Args:
        history: The recorded history.
        model: The model, if the user chose one; otherwise the header or the operations determine it. A user's own
            model receives the history unchanged, as does a built-in one that sets `takes_raw_history`.
        actions: The standard name of each recorded action that the user has mapped.

    Raises:
        UsageError: There is no model with the given name.
        MalformedHistory: The history is malformed.
    """
    header_model = history.header.model if model is None else None
    if header_model is not None and header_model not in MODELS:
        problem = f"the header names the unknown model {header_model}; the models are {', '.join(MODELS)}"
        return InferenceResult(
            history=history, problem=problem, is_register_history=Shapes(history).actions <= REGISTER_ACTIONS
        )
    requested = model if header_model is None else header_model
    resolved = model_named(requested) if isinstance(requested, str) else requested
    del actions
    if (versioned := infer_versioned(history, resolved)) is not None:
        return versioned
    is_builtin = type(resolved) in MODELS.values()
    if resolved is not None and (not is_builtin or (isinstance(resolved, BuiltinModel) and resolved.takes_raw_history)):
        return InferenceResult(history=history, model=resolved, name=model_name(resolved))
    result = _normalize(history, resolved)
    if result.problem and not result.name and resolved is None:
        return replace(result, problem=suggest_omitting(history, _recognize) or result.problem)
    unknown_actions = (
        [] if resolved is None or header_model is None else sorted(Shapes(result.history).actions - resolved.actions)
    )
    if unknown_actions and not result.problem:
        return replace(
            result,
            problem=f"the header names the model {header_model}, which does not have {', '.join(unknown_actions)}",
        )
    return result


def _recognize(history: History) -> str:
    """Return the name of the history's model or workload, or "" if it cannot be checked."""
    result = _normalize(history, None)
    return "" if result.problem else result.name


def _normalize(history: History, model: Model[Any] | None) -> InferenceResult:
    """Normalize the history for `model` or, if that is None, for the model that its operations suggest."""
    shapes = Shapes(history)
    steps = step_names(shapes)
    if (
        steps & {"read", "write"}
        or (steps and has_empty_results(shapes))
        or (not steps and shapes.actions == {TRANSACTION})
    ):
        shapes = Shapes(normalize_steps(history))
        steps = step_names(shapes)
    if steps:
        return _infer_transactions(shapes, steps, model)
    if model is None and are_opaque(shapes):
        problem = (
            'no checker for this yet: transactions that are not lists of reads and writes, such as [["r","x",null]]'
        )
        return InferenceResult(history=history, name="transactions", problem=problem)
    history, initial_notes = with_observed_initial(history)
    if (counter := _try_counter(history, model)) is not None:
        return replace(counter, notes=(*initial_notes, *counter.notes))
    history, rename_notes = with_standard_names(history, known_actions() if model is None else model.actions)
    if Shapes(history).actions <= LOCK_ACTIONS and shapes.actions:
        return _infer_locks(history, model, rename_notes)
    history, notes, problem = normalize(history)
    shapes = Shapes(history)
    workload = _workload_for(model) if model is not None else match_workload(shapes) or guess_workload(shapes)
    problem = problem or workload.problem or ("" if workload.name == WRITE_SET_NAME else find_type_mismatch(shapes))
    return InferenceResult(
        history=history,
        model=workload.model,
        checker=workload.checker,
        name=workload.name,
        notes=(*initial_notes, *rename_notes, *notes, *filter(None, (workload.note,)), *note_type_confusion(shapes)),
        problem=problem,
        is_register_history=workload.checker is None and shapes.actions <= REGISTER_ACTIONS and not problem,
    )


def _try_counter(history: History, model: Model[Any] | None) -> InferenceResult | None:
    if model is not None and not isinstance(model, Counter):
        return None
    try:
        inferred = infer_counter(history, model)
    except Unclear as unclear:
        return InferenceResult(history=history, name="counter", problem=str(unclear))
    if inferred is None:
        return None
    normalized, workload = inferred
    return InferenceResult(
        history=normalized, model=workload.model, checker=workload.checker, name=workload.name, notes=(workload.note,)
    )


def _infer_locks(history: History, requested: Model[Any] | None, notes: tuple[str, ...]) -> InferenceResult:
    model, shapes = requested, Shapes(history)
    if model is None or not (shapes.arguments(*LOCK_ACTIONS) <= NOTHING and shapes.results(*LOCK_ACTIONS) <= {bool}):
        try:
            history, mutex, note = infer_lock(history)
        except Unclear as unclear:
            return InferenceResult(history=history, name="mutex", problem=str(unclear))
        model, notes = (mutex, (*notes, note)) if requested is None else (requested, notes)
    header = msgspec.structs.replace(history.header, model=model_name(model))  # so that an excerpt gets the same model
    history = history.replace(header=header)
    return InferenceResult(history=history, model=model, name=model_name(model), notes=notes)


def _infer_transactions(shapes: Shapes, step_names: frozenset[str], model: Model[Any] | None) -> InferenceResult:
    history = as_transactions(shapes.history) if step_names <= READS_AND_WRITES else shapes.history
    if model is not None:
        workload = _workload_for(model)
    elif step_names <= LOG_STEPS:
        workload = log()
    elif not step_names <= READS_AND_WRITES:
        listed = ", ".join(sorted(step_names))
        workload = KnownWorkload(
            "transactions", problem=f"no checker for this yet: transactions that consist of {listed}"
        )
    else:
        workload = long_forks() if is_long_fork_workload(shapes) else guess_workload(Shapes(history))
    return InferenceResult(
        history=history,
        model=workload.model,
        checker=workload.checker,
        name=workload.name,
        notes=tuple(filter(None, (workload.note,))),
        problem=workload.problem,
        is_register_history=step_names <= READS_AND_WRITES,
    )


def _workload_for(model: Model[Any]) -> KnownWorkload:
    return KnownWorkload(model_name(model), model=model)
