"""The entry point of inference: choose the model of a history, and interpret the history for it.

The model comes from the caller, or else from the header, or else from the operations. All steps work on one
`OperationView`, which records each of their decisions and builds the interpreted history at the end. The steps for
rarer objects are imported when they are needed.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

import msgspec

from ...histories.event import MISSING, Missing
from ...histories.history import History
from ...histories.values import Map, to_json
from ...specs.model import Model, model_name
from ...specs.objects.bank import Bank
from ...specs.objects.base import BuiltinModel
from ...specs.objects.bounded_queue import BoundedQueue
from ...specs.objects.counter import Counter
from ...specs.objects.deque import Deque
from ...specs.objects.element_set import ElementSet
from ...specs.objects.log import Log
from ...specs.objects.multi_register import MultiRegister
from ...specs.objects.multiset import Multiset
from ...specs.objects.register import INITIAL_READ
from ...specs.objects.registry import MODELS, model_named
from .constant_results import find_reports
from .counters import infer_counter, interpret_sums
from .decisions import SAME_FORM, Decision, Unclear, unchecked
from .empty_runs import is_empty_run
from .fields import account_for_transaction_ids
from .grammar import REQUEST_ACTIONS, VALUE_ACTIONS
from .hints import (
    doubt_converted_reads,
    find_doubtful_set,
    find_mismatch,
    note_type_confusion,
    suggest_omitting,
    unwritten_reads,
)
from .named_checkers import NAMED_CHECKERS, choose_checker
from .names import names_in, rename_actions
from .requests import (
    account_for_read_arguments,
    drop_empty_arguments,
    extract_keys,
    restore_read_offsets,
    take_values_from_completions,
)
from .result import InferenceResult
from .results import interpret_acknowledgements, interpret_cas, set_aside_results, unwrap_ids
from .transactions import TRANSACTION, interpret_transactions
from .values import interpret_values
from .versions import infer_versioned
from .view import OperationView
from .workloads import WRITE_SET_NAME, KnownWorkload, guess_workload, match_workload, named_workload
lazy from ...specs.objects.peeking_deque import PeekingDeque
lazy from .actions import apply_user_actions
lazy from .banks import bank_workload, interpret_bank, named_bank_workload, reads_balances
lazy from .convergent import interpret_replicated
lazy from .locks import infer_lock
lazy from .queues import check_lengths, infer_queue, suggest_containers
lazy from .readings import check_reports, compare_readings, is_refuted
lazy from .sets import interpret_add_results, interpret_set_results
lazy from .stores import interpret_replies, rewrite_put_if_absent

REGISTER_ACTIONS: Final = frozenset({"read", "get", "write", "put", "cas", "delete", "txn"})
"""The actions of objects that hold a single value per key."""

EXAMINED_EVENTS_MAX: Final = 2000
"""The number of events that are examined to recognize a history without some of its actions."""


def infer(
    history: History,
    model: Model[Any] | str | None = None,
    *,
    actions: Mapping[str, str] | None = None,
    for_convergence: bool = False,
    for_weaker_models: bool = False,
    is_complete: bool = True,
) -> InferenceResult:
    """Determine the model or workload of a history, and interpret the history for its checkers.

    Args:
        history: The recorded history.
        model: The model or named checker, if the user chose one; otherwise the header or the operations determine it.
            A user's own model receives the history unchanged, except for `actions` and the results of a set's updates.
        actions: The standard name of each recorded action that the user has mapped, or `ignore` to set it aside.
        for_convergence: Whether only convergence will be checked. Replicated lists and maps then need no model.
        for_weaker_models: Whether consistency models other than linearizability will be checked.
        is_complete: Whether the history includes the initial state and all writers.

    Raises:
        UsageError: There is no model with the given name, or `actions` maps to an unknown action.
        MalformedHistory: The history is malformed.
    """
    header_model = history.header.model if model is None else None
    requested = model if header_model is None else header_model
    if isinstance(requested, str) and requested in NAMED_CHECKERS:
        view = _view_of(history, None, actions or {})
        return _result(view, choose_checker(view, requested, _interpret(view, None)), is_guess=False)
    if header_model is not None and header_model not in MODELS:
        problem = f"the header names the unknown model {header_model}; the models are {', '.join(MODELS)}"
        is_register_history = OperationView(history).actions <= REGISTER_ACTIONS
        return InferenceResult(history=history, problem=problem, is_register_history=is_register_history)
    resolved = model_named(requested) if isinstance(requested, str) else requested
    view = _view_of(history, resolved, actions or {})
    view.is_complete = is_complete
    _drop_guessed_size(view, resolved)
    versioned = infer_versioned(view, resolved)
    if versioned is not None and not (for_convergence and resolved is None):
        return replace(versioned, coverage=(*view.coverage(), *versioned.coverage))
    if resolved is not None and type(resolved) not in MODELS.values():
        if isinstance(resolved, ElementSet) and type(resolved).accepts is ElementSet.accepts:  # it ignores results
            own = _interpret_set(view, resolved)
            resolved = own.model or resolved
            if not for_convergence:
                _account_for_constant_results(view, own, for_weaker_models=for_weaker_models)
        return InferenceResult(
            history=view.history(), model=resolved, name=model_name(resolved), coverage=view.coverage()
        )
    if for_convergence:
        view, replicated = interpret_replicated(partial(_view_of, history, resolved, actions or {}), resolved)
        if replicated is not None:
            return replace(_result(view, replicated, is_guess=resolved is None), is_replicated=True)
    if versioned is not None:
        return replace(versioned, coverage=(*view.coverage(), *versioned.coverage))
    workload = _weigh(view, _interpret(view, resolved), resolved)
    if not for_convergence:  # replicas may each report the same change
        _account_for_constant_results(view, workload, for_weaker_models=for_weaker_models)
    if resolved is None and not workload.problem and view.actions == {"put", "get"} and not view.has_keys:
        workload = _unless_queue(view, workload, infer(history, "queue", actions=actions))
    if resolved is None and not for_convergence and (workload.problem or _may_be_list(view)):
        own_view, replicated = interpret_replicated(partial(_view_of, history, None, actions or {}), None)
        if replicated is not None and replicated.note and (workload.problem or replicated.edits):
            view, workload = (own_view, KnownWorkload(replicated.name)) if replicated.edits else (view, workload)
            return _refer_to_convergence(view, workload, replicated.note)
    if workload.is_unrecognized:
        suggestion = suggest_containers(view) or _suggest_omitting(history, actions or {})
        workload = workload._replace(problem=suggestion or workload.problem)
    elif header_model is not None and workload.model is not None and not workload.problem:
        # The weaker consistency models need no model, so they still apply.
        return replace(_result(view, workload, is_guess=False), problem=_find_unknown_actions(view, workload.model))
    return _result(view, workload, is_guess=resolved is None)


def _unless_queue(view: OperationView, store: KnownWorkload, queue: InferenceResult) -> KnownWorkload:
    """Withhold a refutation of a store without keys if a queue, which also has `put` and `get`, allows the history."""
    if len({*view.distinct_results("get")} - {None}) < 2:  # one element shows no order, so it is just a stale read
        return store
    if queue.problem or is_refuted(queue.history, KnownWorkload(queue.name, model=queue.model)):
        return store
    if not is_refuted(view.history(), store):
        return store
    return store._replace(
        problem="without keys, put and get fit a queue but not a store; pass --model queue or --model kv"
    )


def _may_be_list(view: OperationView) -> bool:
    """Return whether what looks like a set or a store may be a list, because its updates may have positions."""
    if view.results("read", "get").isdisjoint({tuple, str}):
        return False
    if any("insert" in action.lower() for action in view.recorded.columns.actions):
        return True
    is_plain = view.arguments("add").isdisjoint({tuple, Map}) and not view.recorded.columns.extras and not view.has_keys
    return "add" in view.actions and not is_plain


def _refer_to_convergence(view: OperationView, workload: KnownWorkload, note: str) -> InferenceResult:
    """Return the result for a list or map that has no model, but can be checked for convergence."""
    opening = (
        f"{workload.problem}. Alternatively, {note}" if workload.problem else f"{note}. No model has its operations"
    )
    problem = f"{opening}; to check that the replicas converge, pass --consistency eventual"
    return replace(_result(view, workload._replace(problem=problem), is_guess=True), is_replicated=True)


def _find_unknown_actions(view: OperationView, model: Model[Any]) -> str:
    """Return the problem that the model which the header names lacks some actions, or ""."""
    unknown = sorted(view.actions - model.actions)
    if not unknown:
        return ""
    return (
        f"the header names the model {model_name(model)}, which does not have {', '.join(unknown)}; "
        f"pass --actions {unknown[0]}=ACTION, or {unknown[0]}=ignore if it changes nothing"
    )


def _view_of(history: History, model: Model[Any] | None, actions: Mapping[str, str]) -> OperationView:
    view = OperationView(history)
    if actions:
        apply_user_actions(view, actions, _with_peeks(model) if type(model) is Deque else model)
    return view


def _drop_guessed_size(view: OperationView, model: Model[Any] | None) -> None:
    """Discard an initial value that the reader guessed, if the model would take it for its size."""
    initial = view.header.initial
    if isinstance(initial, Missing) or not isinstance(model, BuiltinModel) or not model.is_sized:
        return
    if any((entry.kind, entry.name) == ("initial", to_json(initial)) for entry in view.recorded.coverage):
        decision = Decision("initial", to_json(initial), "ignored", "this model's initial value is a size", "")
        view.apply(
            decision, view.has_action(*view.actions), header=msgspec.structs.replace(view.header, initial=MISSING)
        )


def _result(view: OperationView, workload: KnownWorkload, *, is_guess: bool) -> InferenceResult:
    note = "" if workload.problem else workload.note
    if is_guess and note:
        decision = Decision("model", workload.name, "interpreted", note, "to override, pass --model")
        view.apply(decision, view.has_action(*view.actions))
    account_for_transaction_ids(view)
    is_transactional = view.actions == {TRANSACTION}
    return InferenceResult(
        history=view.history(),
        model=workload.model,
        checker=workload.checker,
        is_exact=workload.is_exact,
        name=workload.name,
        notes=(*filter(None, (note,)), *view.notes),
        coverage=(*view.coverage(), *workload.entries),
        problem=workload.problem,
        edits=workload.edits,
        is_transactional=workload.is_transactional and is_transactional and not workload.problem,
        is_register_history=(workload.checker is None or is_transactional)
        and view.actions <= REGISTER_ACTIONS
        and not workload.problem,
    )


def _suggest_omitting(history: History, actions: Mapping[str, str]) -> str:
    prefix = history[:EXAMINED_EVENTS_MAX]

    def recognize(omitted: Sequence[str]) -> str:
        workload = _interpret(_view_of(prefix, None, {**actions, **dict.fromkeys(omitted, "ignore")}), None)
        return "" if workload.problem else workload.name

    return suggest_omitting(sorted(OperationView(history).actions - actions.keys()), recognize)


# --- the steps


def _interpret(view: OperationView, model: Model[Any] | None) -> KnownWorkload:
    """Interpret the operations for `model` or, if that is None, for the model that they suggest."""
    try:
        may_be_transactions = model is None or isinstance(model, MultiRegister)
        if may_be_transactions and (workload := interpret_transactions(view, model)) is not None:
            return workload
        _take_observed_initial(view)
        if (model is None or isinstance(model, Counter)) and (workload := infer_counter(view, model)) is not None:
            return workload
        if type(model) is Deque and len(names_in(_with_peeks(model), view.actions)) > len(
            names_in(model, view.actions)
        ):
            model = _with_peeks(model)
        rename_actions(view, model)
        return _interpret_operations(view, model)
    except Unclear as unclear:
        return KnownWorkload("" if model is None else model_name(model), model=model, problem=str(unclear))


def _with_peeks(deque: Model[Any] | None) -> Model[Any]:
    assert deque is not None
    return PeekingDeque(deque.initial()) if deque.initial() else PeekingDeque()


def _interpret_operations(view: OperationView, model: Model[Any] | None) -> KnownWorkload:
    """Interpret the keys, arguments and results of operations that have their standard names."""
    actions, workload = view.actions, None
    if actions and actions <= {"acquire", "release"}:
        return infer_lock(view, model)
    if isinstance(model, Multiset | BoundedQueue):
        interpret_acknowledgements(view, model)
    if isinstance(model, Log):
        restore_read_offsets(view)
    if isinstance(model, Multiset) or (isinstance(model, BuiltinModel) and model.takes_raw_history):
        return named_workload(model)
    if isinstance(model, Bank) or (model is None and _is_bank(view)):
        interpret_bank(view)
        workload = named_bank_workload(view, model) if isinstance(model, Bank) else bank_workload(view)
    elif actions == {"generate"}:
        unwrap_ids(view)
        decision = unchecked("result", "null is no ID", "record a request that got no ID as a fail", is_ambiguous=True)
        view.apply(decision, view.has_type(view.result, type(None)))
    elif actions <= REQUEST_ACTIONS:
        workload = _interpret_requests(view, model)
    if isinstance(model, ElementSet) or (
        model is None and actions <= ElementSet.actions and actions & {"contains", "remove"}
    ):
        workload = _interpret_set(view, model)
    workload = workload or (named_workload(model) if model else _choose_workload(view))
    if isinstance(workload.model, Counter):
        interpret_sums(view, ["read"])
    if notes := note_type_confusion(view):
        view.notes += notes
        doubt_converted_reads(view)
    is_comparable = workload.name and workload.name != WRITE_SET_NAME and not workload.problem
    if is_comparable and (mismatch := find_mismatch(view, model)):
        decision = unchecked("result", "it does not resemble the written values", SAME_FORM, is_ambiguous=True)
        view.apply(decision._replace(code="unlike-writes"), unwritten_reads(view, model))
        return workload._replace(problem=mismatch)
    return workload


def _is_bank(view: OperationView) -> bool:
    """Return whether the history has transfers or, without any, only reads of balances that no register could return."""
    may_be_register = not view.is_complete or isinstance(view.header.initial, Map)
    if view.actions == {"read"} and view.results("read") == {Map} and not may_be_register:
        return reads_balances(view)
    return "transfer" in view.actions and view.actions <= Bank.actions


def _choose_workload(view: OperationView) -> KnownWorkload:
    if view.actions - {"peek"} and view.actions <= {"enqueue", "dequeue", "peek", "drain"}:
        return infer_queue(view)
    return match_workload(view) or guess_workload(view)


def _interpret_requests(view: OperationView, model: Model[Any] | None) -> KnownWorkload | None:
    """Interpret reads and updates of values. Return the workload if the results of the updates determine it."""
    drop_empty_arguments(view)
    extract_keys(view)
    take_values_from_completions(view)
    interpret_values(view, model)
    account_for_read_arguments(view)
    if "put_if_absent" in view.actions:
        rewrite_put_if_absent(view, model)
    interpret_cas(view)
    may_return_lengths = int in view.results("enqueue", "push", "push_front", "push_back")
    if may_return_lengths and (workload := check_lengths(view, model)) is not None:
        return workload
    for action in sorted(view.actions & VALUE_ACTIONS - {"add", "append"}):
        set_aside_results(view, action)
    if "add" in view.actions and not isinstance(model, ElementSet):
        interpret_add_results(view)
    if view.actions.isdisjoint({"delete", "append", "exists"}):
        return None
    return interpret_replies(view, model)


def _interpret_set(view: OperationView, model: ElementSet | None) -> KnownWorkload:
    chosen = model or ElementSet()
    if interpret_set_results(view, model):
        chosen = chosen.reporting_changes()
    return KnownWorkload(
        "set", "" if model else "treated as a set: elements are added, and removed or looked up", chosen
    )


def _take_observed_initial(view: OperationView) -> None:
    """Set the header's initial value from the `read-init` operations, if they all returned the same value."""
    if INITIAL_READ not in view.actions or not isinstance(view.header.initial, Missing):
        return
    values = view.distinct_results(INITIAL_READ)
    if len(values) == 1 and values[0] is not None:
        note = f"registers start with {to_json(values[0])}, the result of {INITIAL_READ}"
        decision = Decision("initial", INITIAL_READ, "interpreted", note, "to override, pass --initial")
        view.apply(
            decision, view.has_action(INITIAL_READ), header=msgspec.structs.replace(view.header, initial=values[0])
        )
        view.notes.append(note)


# --- other readings


def _account_for_constant_results(view: OperationView, workload: KnownWorkload, *, for_weaker_models: bool) -> None:
    """Withhold the pass if results that were taken for acknowledgements would refute the history as reports."""
    model = workload.model or (workload.stronger.model if workload.stronger else None)
    if model is None or workload.problem or not view.header.has_real_time:
        return
    reporting, reports = find_reports(view, model)
    if reports:
        check_reports(view, model, reporting, reports, for_weaker_models=for_weaker_models)


def _weigh(view: OperationView, workload: KnownWorkload, model: Model[Any] | None) -> KnownWorkload:
    """Compare the workload with the other readings of the history, and keep an empty run from being refuted."""
    if model is None and not workload.problem and (doubt := find_doubtful_set(view)):
        return workload._replace(problem=doubt)
    is_empty = is_empty_run(view, model)
    if workload.problem or not (is_empty or workload.alternative or workload.stronger or workload.losses):
        return workload
    if is_empty and is_refuted(view.history(), workload):
        problem = (
            "nothing was proven: no write was invoked, and every read is empty or 0; record a run with writes, or give "
            "the initial value, as in --initial 0"
        )
        return workload._replace(problem=problem)
    return compare_readings(view, workload)
