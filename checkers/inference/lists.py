"""Recognition of lists and text that are edited by position."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from itertools import chain
from typing import Final, NamedTuple, TypeAlias, get_args

import numpy as np
from msgspec.structs import replace

from ...histories.event import MISSING, Kind, Missing, Operation
from ...histories.values import Map, Value, identity, normalize_numbers, same
from ..convergence.edits import UNBOUNDED, Edit, Edits, elements_in
from ..grouping import group_by
from .decisions import Decision, Unclear, checked, interpreted
from .edit_forms import FIELD_NAMES, Form, Numbers, parse_edit, verb_of
from .names import plain_name
from .replicated import READ_NAMES, actions_named, rename
from .requests import account_for_read_arguments, drop_empty_arguments
from .results import is_plain_acknowledgement, set_aside_results
from .view import NOTHING, OperationView
from .workloads import KnownWorkload

_Removed: TypeAlias = "dict[int, tuple[Value, ...] | str]"
"""What deletes have removed, by invocation index."""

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
    if not _may_be_list(view, reads, verbs) or len(types) != 1 or not types <= {str, tuple}:
        return None
    requests = _requests(view, reads, {action: verb for action, verb in verbs.items() if verb})
    shown = {each for result in view.distinct_results(*reads) for each in elements_in(result)}
    shown.difference_update(elements_in(view.header.initial))  # they say nothing about the form of the inserts
    form = _form_of(view.distinct_results(*reads), requests, shown)
    edits = _parse(requests, form)
    if not _is_list(requests, edits, shown, is_text=form.is_text, needs_place=not _is_no_set(view, reads, verbs)):
        return None
    if view.has_value(view.key[view.has_action(*reads)]).any() != any(each.key is not None for each in requests):
        raise Unclear("only the reads or only the edits name their list; record the same key with both")
    unknown = [each.operation.invocation for each in requests if each.operation.invocation not in edits]
    if unknown := unknown or (_foreign_removals(edits, shown) if isinstance(view.header.initial, Missing) else []):
        row = view.recorded.columns.index[view.pairing.invocation] == unknown[0]
        raise Unclear(f"it is unclear which edit of a list {view.example(row)} makes; {_FORMS}")
    rename(view, reads, "read")
    drop_empty_arguments(view)
    account_for_read_arguments(view)
    removed = _interpret_results(view, requests, edits, form)
    for action, verb in verbs.items():
        decision = Decision("action", action, "interpreted", f"treated as the edit {verb} of a list")
        view.apply(decision, view.has_action(action))
    rename(view, sorted(view.actions & {"add"}), "insert")  # so that no other checker takes it for a set
    _account_for_fields(view, requests)
    has_positions = any(each.inserted and each.index not in {None, UNBOUNDED} for each in edits.values())
    meanings = (each for each in get_args(Numbers)[1:] if each != "length" or not has_positions)
    others = (_parse(requests, form._replace(numbers=each)) for each in meanings)
    readings = [edits, *(each for each in others if _is_plausible(each, edits, shown))]
    name = "text" if form.is_text else "list"
    note = f"treated as a replicated {name}: operations edit it, and reads return all of it"
    return KnownWorkload(name, note, edits=tuple(_with_removed(each, removed) for each in readings))


def _may_be_list(view: OperationView, reads: Sequence[str], verbs: Mapping[str, str | None]) -> bool:
    """Return whether the actions fit a list, without looking at single operations."""
    if None in verbs.values() or not reads or {*verbs.values()}.isdisjoint({"insert", "append", "prepend", "splice"}):
        return False
    if view.has_value(view.argument[view.has_action(*reads)]).any() and str in view.arguments(*reads):
        return False  # the reads name a key in their argument, as those of a map do
    if any(isinstance(each, tuple) and each[1:] == (None,) for each in view.distinct_arguments(*reads)):
        return False  # the reads are Jepsen's `[key nil]`, so the first item of an update is no position
    if (
        {*verbs.values()} <= {"insert", "delete"}
        and not _has_index_as_key(view, reads)
        and _shows_arguments(view, reads)
    ):
        return False
    if not {*verbs.values()} <= {"insert", "delete"} or not view.arguments(*verbs).isdisjoint({tuple, Map}):
        return True
    return _has_places_outside(view, reads) or _is_no_set(view, reads, verbs)


def _has_places_outside(view: OperationView, reads: Sequence[str]) -> bool:
    """Return whether positions are recorded as keys, or in fields of the events."""
    extras = view.recorded.columns.extras.values()
    return _has_index_as_key(view, reads) or any(not FIELD_NAMES.isdisjoint(each) for each in extras)


def _is_no_set(view: OperationView, reads: Sequence[str], verbs: Mapping[str, str | None]) -> bool:
    """Return whether `insert` has no position, but reads return text or deletes take something other than elements."""
    inserts, deletes = ([action for action in verbs if verbs[action] == verb] for verb in ("insert", "delete"))
    if view.has_keys or "add" in map(plain_name, inserts):
        return False
    return str in view.results(*reads) or (
        bool(deletes) and view.arguments(*deletes).isdisjoint(view.arguments(*inserts))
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
    requests = []
    for each in view.history().operations:
        if each.action in verbs and each.outcome is not Kind.FAIL:
            extra = extras.get(each.invocation, Map())
            fields = {name: normalize_numbers(value) for name, value in extra.items() if name in FIELD_NAMES}
            fields |= {"index": each.key} if has_index and each.key is not None else {}
            requests.append(_Request(each, verbs[each.action], None if has_index else each.key, fields))
    return requests


def _form_of(results: Sequence[Value], requests: Sequence[_Request], shown: set[Hashable]) -> Form:
    """Return the form in which the inserts best explain the elements that were read."""
    if any(isinstance(each, str) for each in results):
        return Form(is_text=True)
    elements = [*chain.from_iterable(each for each in results if isinstance(each, tuple))]
    types = {*map(type, elements)}
    plain = Form(is_text=False, has_arrays=tuple in types, has_objects=Map in types)
    forms = [plain, plain._replace(has_characters=True), plain._replace(is_index_last=True)]
    if shown <= _inserted(_parse(requests, plain)):
        return plain
    return max(forms, key=lambda form: len(shown & _inserted(_parse(requests, form))))


def _parse(requests: Sequence[_Request], form: Form) -> dict[int, Edit]:
    """Return the edit of each request that has one in this form, by invocation index."""
    edits = ((each, parse_edit(each.verb, each.operation.argument, each.fields, form)) for each in requests)
    return {each.operation.invocation: replace(edit, key=each.key) for each, edit in edits if edit is not None}


def _inserted(edits: Edits) -> set[Hashable]:
    return {element for edit in edits.values() for element in elements_in(edit.inserted)}


def _is_list(
    requests: Sequence[_Request], edits: Edits, shown: set[Hashable], *, is_text: bool, needs_place: bool
) -> bool:
    """Return whether the reads show what edits inserted, and not their whole arguments as those of a set do."""
    inserts = [(each, edits.get(each.operation.invocation)) for each in requests if each.verb != "delete"]
    has_place = any(
        edit is not None and (edit.index is not None or edit.inserted != (each.operation.argument,))
        for each, edit in inserts
    )
    if (needs_place and not has_place) or (shown and shown.isdisjoint(_inserted(edits))):
        return False
    if is_text:  # a store's `put` replaces the whole text, and its `delete` has no argument
        has_index = any(edit.index not in {None, UNBOUNDED} for edit in edits.values())
        return has_index or not needs_place or all(each.verb == "append" for each in requests)
    arguments = {identity(each.operation.argument) for each, _ in inserts}
    if not shown:  # only the name tells a list of which everything is lost from a set of pairs
        return any(each.operation.action != "add" for each, _ in inserts)
    return len(shown & _inserted(edits)) >= len(shown & arguments)


def _is_plausible(reading: Edits, first: Edits, shown: set[Hashable]) -> bool:
    """Return whether another reading of the numbers in deletes gives each an effect, and fits the inserts."""
    if len(reading) < len(first) or reading == first or _foreign_removals(reading, shown):
        return False
    return all(edit.count or edit.removed or edit.inserted for name, edit in reading.items() if edit != first[name])


def _foreign_removals(edits: Edits, shown: set[Hashable]) -> list[int]:
    """Return the deletes that name something that was neither inserted nor read, such as an ID."""
    elements = _inserted(edits) | shown
    return [name for name, edit in edits.items() if edit.removed and not elements.issuperset(elements_in(edit.removed))]


def _interpret_results(view: OperationView, requests: Sequence[_Request], edits: Edits, form: Form) -> _Removed:
    """Return what each delete removed, if its action returns that, and set the other results aside."""
    inserted = _inserted(edits).union(elements_in(view.header.initial))
    removed: _Removed = {}
    returns_list = any(  # then the results of deletes are probably the whole list as well
        each.verb == "insert"
        and isinstance(result := _own_result(each), str if form.is_text else tuple)
        and not is_plain_acknowledgement(result)
        for each in requests
    )
    for action, own in group_by(requests, lambda each: each.operation.action).items():
        deletes = (each for each in own if each.verb in {"delete", "pop", "shift", "splice"})
        results = {
            each.operation.invocation: result
            for each in deletes
            if not isinstance(result := _own_result(each), Missing)
        }
        found = {name: _as_content(each, form) for name, each in results.items()}
        is_report = all(results[name] == 1 or is_plain_acknowledgement(results[name]) for name in found if found[name])
        fits = all(
            inserted.issuperset(elements_in(each)) and (len(each) <= edits[name].count + 1 or edits[name].removed)
            for name, each in found.items()
        )
        if fits and not is_report and not returns_list:
            removed |= found
            view.apply(checked("result", "it is what was removed"), view.has_action(action) & view.is_ok)
            continue
        if idle := [name for name, each in results.items() if each is False]:
            removed |= dict.fromkeys(idle, ())
            rows = view.has_action(action) & view.has_type(view.result, bool)
            view.apply(interpreted("result", "it says whether anything was removed"), rows, result=MISSING)
        set_aside_results(view, action)
    return removed


def _own_result(request: _Request) -> Value | Missing:
    """Return the result of a request, or MISSING if it repeats the argument."""
    result, argument = request.operation.result, request.operation.argument
    return MISSING if argument is not None and same(result, argument) else result


def _as_content(result: Value, form: Form) -> tuple[Value, ...] | str:
    if result is None or result is False:
        return ()
    if isinstance(result, str) and (form.is_text or form.has_characters):
        return result if form.is_text else tuple(result)
    return result if isinstance(result, tuple) and not form.has_arrays else (result,)


def _with_removed(edits: Edits, removed: _Removed) -> Edits:
    changed = {
        name: replace(edits[name], removed=content, count=edits[name].count if content else 0)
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
