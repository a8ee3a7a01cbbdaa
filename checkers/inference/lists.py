"""Recognition of lists and text that are edited by position."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from itertools import chain
from typing import Final, NamedTuple, get_args

import numpy as np
from msgspec.structs import replace

from ...histories.event import MISSING, Kind, Missing, Operation
from ...histories.values import Map, Value, identity
from ..convergence.edits import UNBOUNDED, Edit, Edits, elements_in
from .decisions import Decision, Unclear, checked, interpreted
from .edit_forms import FIELD_NAMES, Form, Numbers, parse_edit, verb_of
from .replicated import READ_NAMES, actions_named, rename
from .requests import account_for_read_arguments, drop_empty_arguments
from .results import is_plain_acknowledgement, set_aside_results
from .view import NOTHING, OperationView
from .workloads import KnownWorkload

_FORMS: Final = 'record an insert as [index, value], and a delete as an index or as {"index": 2, "count": 3}'


class _Request(NamedTuple):
    """An update, with the key of its list and the parts of its edit that are outside the argument."""

    operation: Operation
    verb: str
    key: Value
    fields: Mapping[str, Value]


def interpret_list(view: OperationView) -> KnownWorkload | None:
    """Interpret the operations of lists, or return None and change nothing if the history is about something else.

    Raises:
        Unclear: The form of an edit is unknown.
    """
    reads = actions_named(view, READ_NAMES)
    verbs = {action: verb_of(action) for action in sorted(view.actions) if action not in reads}
    types = view.results(*reads) - NOTHING
    if not _may_be_list(view, reads, verbs) or types not in ({str}, {tuple}):
        return None
    requests = _requests(view, reads, {action: verb for action, verb in verbs.items() if verb})
    shown = {each for result in view.distinct_results(*reads) for each in elements_in(result)}
    form = _form_of(view.distinct_results(*reads), requests, shown)
    edits = _parse(requests, form)
    if not _is_list(requests, edits, shown, is_text=form.is_text):
        return None
    if unknown := [each.operation.invocation for each in requests if each.operation.invocation not in edits]:
        row = view.recorded.columns.index[view.pairing.invocation] == unknown[0]
        raise Unclear(f"it is unclear which edit of a list {view.example(row)} makes; {_FORMS}")
    rename(view, reads, "read")
    drop_empty_arguments(view)
    account_for_read_arguments(view)
    removed = _interpret_results(view, requests, edits, form)
    for action, verb in verbs.items():
        decision = Decision("action", action, "interpreted", f"treated as the edit {verb} of a list")
        view.apply(decision, view.has_action(action))
    _account_for_fields(view, requests)
    others = (_parse(requests, form._replace(numbers=each)) for each in get_args(Numbers)[1:])
    readings = [edits, *(each for each in others if _is_plausible(each, edits))]
    name = "text" if form.is_text else "list"
    note = f"treated as a replicated {name}: operations edit it, and reads return all of it"
    return KnownWorkload(name, note, edits=tuple(_with_removed(each, removed) for each in readings))


def _may_be_list(view: OperationView, reads: Sequence[str], verbs: Mapping[str, str | None]) -> bool:
    """Return whether the actions fit a list, without looking at single operations."""
    if None in verbs.values() or not reads or {*verbs.values()}.isdisjoint({"insert", "append", "prepend", "splice"}):
        return False
    if view.has_value(view.argument[view.has_action(*reads)]).any() and str in view.arguments(*reads):
        return False  # the reads name a key in their argument, as those of a map do
    if (
        {*verbs.values()} <= {"insert", "delete"}
        and not _has_index_as_key(view, reads)
        and _shows_arguments(view, reads)
    ):
        return False
    if not {*verbs.values()} <= {"insert", "delete"} or not view.arguments(*verbs).isdisjoint({tuple, Map}):
        return True
    return _has_index_as_key(view, reads) or any(
        not FIELD_NAMES.isdisjoint(each) for each in view.recorded.columns.extras.values()
    )


def _shows_arguments(view: OperationView, reads: Sequence[str]) -> bool:
    """Return whether the last read lists arrays or objects that were arguments, as that of a set does."""
    last = next((each for each in reversed(view.distinct_results(*reads)) if each), None)
    if not isinstance(last, tuple) or not isinstance(last[0], tuple | Map):
        return False
    return identity(last[0]) in map(identity, view.distinct(view.argument).values())


def _has_index_as_key(view: OperationView, reads: Sequence[str]) -> bool:
    keys, is_read = view.has_value(view.key), view.has_action(*reads)
    return bool(keys.any() and not keys[is_read].any() and view.has_type(view.key[keys], int).all())


def _requests(view: OperationView, reads: Sequence[str], verbs: Mapping[str, str]) -> list[_Request]:
    has_index, extras = _has_index_as_key(view, reads), view.recorded.columns.extras
    rows = np.ones(len(view.pairing), dtype=np.bool_)
    requests = []
    for (action, each), argument in zip(view.operations(), view.values_at(view.argument, rows), strict=True):
        if action in verbs and each.outcome is not Kind.FAIL:
            fields = {name: value for name, value in extras.get(each.invocation, {}).items() if name in FIELD_NAMES}
            fields |= {"index": each.key} if has_index and each.key is not None else {}
            operation = each if argument is each.argument else replace(each, argument=argument)
            requests.append(_Request(operation, verbs[action], None if has_index else each.key, fields))
    return requests


def _form_of(results: Sequence[Value], requests: Sequence[_Request], shown: set[Hashable]) -> Form:
    """Return the form in which the inserts best explain the elements that were read."""
    if any(isinstance(each, str) for each in results):
        return Form(is_text=True)
    elements = [*chain.from_iterable(each for each in results if isinstance(each, tuple))]
    plain = Form(is_text=False, has_arrays=any(isinstance(each, tuple) for each in elements))
    forms = [plain, plain._replace(has_characters=True), plain._replace(is_index_last=True)]
    if shown <= _inserted(_parse(requests, plain)):
        return plain
    return max(forms, key=lambda form: len(shown & _inserted(_parse(requests, form))))


def _parse(requests: Sequence[_Request], form: Form) -> dict[int, Edit]:
    """Return the edit of each request that has one in this form, by invocation index."""
    edits = ((each, parse_edit(each.verb, each.operation.argument, each.fields, form)) for each in requests)
    return {each.operation.invocation: edit._replace(key=each.key) for each, edit in edits if edit is not None}


def _inserted(edits: Edits) -> set[Hashable]:
    return {element for edit in edits.values() for element in elements_in(edit.inserted)}


def _is_list(requests: Sequence[_Request], edits: Edits, shown: set[Hashable], *, is_text: bool) -> bool:
    """Return whether the reads show what edits inserted, and not their whole arguments as those of a set do."""
    inserts = [(each, edits.get(each.operation.invocation)) for each in requests if each.verb != "delete"]
    has_place = any(
        edit is not None and (edit.index is not None or edit.inserted != (each.operation.argument,))
        for each, edit in inserts
    )
    if not has_place or (shown and shown.isdisjoint(_inserted(edits))):
        return False
    if is_text:  # a store's `put` replaces the whole text, and its `delete` has no argument
        return any(edit is not None and edit.index not in {None, UNBOUNDED} for edit in edits.values()) or len(
            edits
        ) == len(requests)
    arguments = {identity(each.operation.argument) for each, _ in inserts}
    if not shown:  # only the name tells a list of which everything is lost from a set of pairs
        return any(each.operation.action != "add" for each, _ in inserts)
    return len(shown & _inserted(edits)) >= len(shown & arguments)


def _is_plausible(reading: Edits, first: Edits) -> bool:
    """Return whether another reading of the numbers in deletes fits every edit, and removes only what was inserted."""
    if len(reading) < len(first) or reading == first:
        return False
    inserted = _inserted(first)
    return all(
        inserted.issuperset(elements_in(edit.removed)) and (edit.count or edit.removed or edit.inserted)
        for name, edit in reading.items()
        if edit != first[name]
    )


def _interpret_results(
    view: OperationView, requests: Sequence[_Request], edits: Edits, form: Form
) -> dict[int, tuple[Value, ...] | str | None]:
    """Return what each delete removed, if its action returns that; None if it says that it removed nothing."""
    inserted, removed = _inserted(edits), {}
    current = {each.invocation: action for action, each in view.operations()}
    results = dict(zip(current, view.values_at(view.result, view.is_ok | True), strict=True))
    for action in sorted({current[each.operation.invocation] for each in requests}):
        own = [each for each in requests if current[each.operation.invocation] == action]
        found = {
            each.operation.invocation: _as_content(result, form)
            for each in own
            if each.verb in {"delete", "pop", "shift", "splice"} and each.operation.outcome is Kind.OK
            if not isinstance(each.operation.result, Missing)
            if identity(result := results[each.operation.invocation]) != identity(each.operation.argument) or not result
        }
        values = [results[name] for name, content in found.items() if content]
        is_report = all(each is True or each == 1 or is_plain_acknowledgement(each) for each in values)
        if not is_report and all(inserted.issuperset(elements_in(each)) for each in found.values()):
            removed |= {name: content or None for name, content in found.items()}
            view.apply(checked("result", "it is what was removed"), view.has_action(action) & view.is_ok)
        elif idle := [name for name in found if results[name] is False]:
            removed |= dict.fromkeys(idle)
            rows = view.has_action(action) & view.has_type(view.result, bool)
            view.apply(interpreted("result", "it says whether anything was removed"), rows, result=MISSING)
            set_aside_results(view, action)
        else:
            set_aside_results(view, action)
    return removed


def _as_content(result: Value, form: Form) -> tuple[Value, ...] | str:
    if result is None or result is False:
        return ()
    if isinstance(result, str) and (form.is_text or form.has_characters):
        return result if form.is_text else tuple(result)
    return result if isinstance(result, tuple) and not form.has_arrays else (result,)


def _with_removed(edits: Edits, removed: Mapping[int, tuple[Value, ...] | str | None]) -> Edits:
    changed = {
        name: edits[name]._replace(count=0, removed=(), is_by_value=False)
        if content is None
        else edits[name]._replace(removed=content)
        for name, content in removed.items()
    }
    return {**edits, **changed}


def _account_for_fields(view: OperationView, requests: Sequence[_Request]) -> None:
    indices = view.recorded.columns.index[view.pairing.invocation]
    for name in sorted({name for each in requests for name in each.fields}):
        rows = np.isin(indices, [each.operation.invocation for each in requests if name in each.fields])
        if name == "index":
            view.apply(interpreted("key", "treated as the position in the list"), rows)
        else:
            view.apply(Decision("field", name, "interpreted", "treated as a part of the edit"), rows)
