"""Interpretation of what a key-value store offers beyond `kv`: tests for presence, conditional creation, and replies."""

from __future__ import annotations

from typing import Any

from ...histories.event import MISSING, Missing
from ...specs.model import Model
from ...specs.objects.kv import KeyValue
from ...specs.objects.reporting_kv import Replies, ReportingKeyValue
from .decisions import OWN_MODEL, Decision, Unclear, checked, unchecked
from .deletes import drop_delete_values, interpret_delete_results
from .results import set_aside_results
from .sets import counts_to_booleans
from .view import NOTHING, OperationView
from .workloads import Alternative, KnownWorkload


def rewrite_put_if_absent(view: OperationView, model: Model[Any] | None) -> None:
    """Turn each `put_if_absent` into a cas that expects an absent key.

    Raises:
        Unclear: One has no value, or its result does not say whether it took effect.
    """
    rows = view.has_action("put_if_absent")
    counts_to_booleans(view, "put_if_absent")
    if (unclear := rows & view.is_ok & ~view.has_type(view.result, bool)).any():
        raise Unclear(f"it is unclear whether {view.example(unclear)} took effect; record true or false")
    if (unclear := rows & ~view.has_value(view.argument)).any():
        raise Unclear(f"{view.example(unclear)} has no value; record it with the invocation")
    absent = _absent_value(model)
    absent = view.header.initial if isinstance(absent, Missing) else absent
    old = None if isinstance(absent, Missing) else absent
    pairs = view.translate(
        view.argument, {code: (old, new) for code, new in view.distinct(view.argument[rows]).items()}
    )
    decision = Decision("value", "argument", "interpreted", "treated as a cas of an absent key", is_per_action=True)
    view.apply(decision, rows, action="cas", argument=pairs)


def interpret_replies(view: OperationView, model: Model[Any] | None) -> KnownWorkload | None:
    """Interpret the results of `delete`, `append` and `exists`. Return a store that checks them, unless `kv` does.

    Raises:
        Unclear: An `exists` returned neither a boolean nor 0 or 1.
    """
    drop_delete_values(view, model)
    fits = view.actions <= ReportingKeyValue.actions and (model is None or type(model) is KeyValue)
    is_store = fits and bool(view.has_value(view.argument[view.has_action("put")]).all())
    replies = interpret_delete_results(view, is_store=is_store)
    if is_store and _returns_lengths(view):
        view.apply(checked("result", "it is the new length"), view.has_action("append") & view.is_ok)
        replies = replies._replace(has_lengths=True)
    else:
        set_aside_results(view, "append")
    counts_to_booleans(view, "exists")
    if (unclear := view.has_action("exists") & view.is_ok & ~view.has_type(view.result, bool)).any():
        raise Unclear(f"it is unclear whether {view.example(unclear)} found the key; record true or false")
    if replies == Replies() and not (fits and "exists" in view.actions):
        return None
    note = "treated as a key-value store" + " whose deletes return whether the key existed" * bool(replies.delete)
    store = ReportingKeyValue(_absent_value(model), replies=replies)
    return KnownWorkload(KeyValue.name, "" if model else note, store, alternative=_alternative(view, model, replies))


def _absent_value(model: Model[Any] | None) -> Any:
    return model.absent_reads if isinstance(model, KeyValue) and model.absent_reads is not None else MISSING


def _returns_lengths(view: OperationView) -> bool:
    """Return whether strings are appended, and the results are numbers that vary or that Redis's APPEND returned."""
    is_text = view.arguments("append") == {str} and view.results("get") <= NOTHING | {str}
    if not is_text or view.results("append") != {int} or not view.arguments("put") <= {str}:
        return False
    return len(view.distinct_results("append")) > 1 or _is_redis_append(view)


def _is_redis_append(view: OperationView) -> bool:
    return bool((view.had_action("APPEND") == view.has_action("append")).all())


def _alternative(view: OperationView, model: Model[Any] | None, replies: Replies) -> Alternative | None:
    """Return the reading in which the results promise less, if that is plausible."""
    decisions: dict[str, Decision] = {}
    if replies.delete is not None:
        may_be_refusals = model is None and isinstance(replies.delete[0], bool)
        if may_be_refusals or replies.is_partial:
            reason = "if it says whether the key existed, the history is refuted, but it may only report success"
            remedy = "record a delete that did not take effect as a fail" + ", or pass --model kv" * may_be_refusals
            decisions["delete"], replies = unchecked("result", reason, remedy), replies._replace(is_exact=False)
    may_be_status = view.distinct_results("append") in ([0], [1], [200])
    is_length_doubtful = replies.has_lengths and (may_be_status or not _is_redis_append(view))
    if is_length_doubtful:
        reason = "if it is the new length, the history is refuted, but it may be another number"
        decisions["append"], replies = unchecked("result", reason, OWN_MODEL), replies._replace(has_lengths=False)
    if not decisions:
        return None
    lenient = ReportingKeyValue(_absent_value(model), replies=replies)
    return Alternative(lenient, tuple(decisions.items()), without_results=("append",) * is_length_doubtful)
