"""Recognition of replicated maps: those with deletes, with siblings, or with reads of the whole map."""

from __future__ import annotations

from typing import Any, Final

from ...histories.event import MISSING
from ...histories.values import Map, Value, identities, identity
from ...specs.model import Model
from .decisions import Unclear, ignored, interpreted
from .deletes import drop_delete_values
from .grammar import split_key
from .hints import find_mismatch
from .replicated import DELETE_NAMES, READ_NAMES, actions_named, rename
from .requests import (
    KEY_FROM_ARGUMENT,
    account_for_read_arguments,
    drop_empty_arguments,
    extract_keys,
    take_values_from_completions,
)
from .results import set_aside_results
from .values import interpret_values
from .view import NOTHING, Mask, OperationView
from .workloads import KnownWorkload

_PUT_NAMES: Final = frozenset(
    {"put", "write", "w", "set", "store", "save", "update", "assign", "upsert", "hset", "setitem"}
)
_INSERT_NAMES: Final = frozenset({"insert"})
_GET_NAMES: Final = READ_NAMES | {"hget", "getitem", "lookup", "siblings", "get-conflicts"}


def may_be_map(view: OperationView) -> bool:
    """Return whether the actions are those of a map, and it has deletes or reads that return more than a value."""
    puts, gets, deletes = _actions(view)
    is_plain = not deletes and view.results(*gets).isdisjoint({tuple, Map})
    return bool(puts and gets) and view.actions == {*puts, *gets, *deletes} and not is_plain


def _actions(view: OperationView) -> tuple[list[str], list[str], list[str]]:
    gets = actions_named(view, _GET_NAMES)
    names_key = view.has_keys or Map in view.results(*gets) or not view.arguments(*gets) <= NOTHING
    may_insert = names_key and tuple not in view.results(*gets)  # otherwise `insert` adds to a set or a list
    puts = actions_named(view, _PUT_NAMES | _INSERT_NAMES if may_insert else _PUT_NAMES)
    return puts, gets, actions_named(view, DELETE_NAMES)


def interpret_map(view: OperationView, model: Model[Any] | None) -> KnownWorkload | None:
    """Interpret operations for which `may_be_map` holds. If they are about plain registers after all, return None.

    The view is changed in either case.

    Raises:
        Unclear: A request or result is ambiguous.
    """
    for actions, name in zip(_actions(view), ("put", "get", "delete"), strict=True):
        rename(view, actions, name)
    drop_empty_arguments(view)
    is_whole = _interpret_whole_reads(view)
    if not is_whole:
        extract_keys(view)
    take_values_from_completions(view)
    if not is_whole and Map not in view.arguments("put"):
        _unwrap_siblings(view)
    if not is_whole and not _has_siblings(view):
        interpret_values(view, model)
    has_siblings = not is_whole and _has_siblings(view)
    if not (is_whole or has_siblings or "delete" in view.actions):
        return None
    if not (is_whole or has_siblings) and (mismatch := find_mismatch(view, model)):
        raise Unclear(mismatch)
    account_for_read_arguments(view)
    set_aside_results(view, "put")
    drop_delete_values(view, model)
    _interpret_delete_results(view)
    if has_siblings:
        return KnownWorkload("map with siblings", "an array that a read returns is treated as the siblings of its key")
    return KnownWorkload("map", "a read without a key is treated as a read of the whole map" * is_whole)


def _unwrap_siblings(view: OperationView) -> None:
    """Turn `{"siblings": [1, 2]}` and `[{"value": 1, "clock": ...}, {"value": 2, "clock": ...}]` into `[1, 2]`."""
    rows = view.has_action("get") & view.has_type(view.result, Map, tuple)
    found = {code: _siblings_in(each) for code, each in view.distinct(view.result[rows]).items()}
    siblings = {code: each for code, each in found.items() if each is not None}
    if any(len(each) > 1 for each in siblings.values()) or any(map(_is_sibling_list, view.distinct_results("get"))):
        decision = interpreted("result", "the siblings are taken from it, without their clocks")
        view.apply(decision, rows & view.among(view.result, siblings), result=view.translate(view.result, siblings))


def _is_sibling_list(result: Value) -> bool:
    return isinstance(result, Map) and isinstance(result.get("siblings"), tuple)


def _siblings_in(result: Value) -> tuple[Value, ...] | None:
    parts = result["siblings"] if isinstance(result, Map) and _is_sibling_list(result) else result
    if not isinstance(parts, tuple):
        return None
    values = tuple(each.get("value", each) if isinstance(each, Map) else each for each in parts)
    return None if values == result else values


def _has_siblings(view: OperationView) -> bool:
    """Return whether reads return arrays of written values, or only empty arrays. A single value may be bare."""
    results = [each for each in view.distinct_results("get") if each is not None]
    arrays = [each for each in results if isinstance(each, tuple)]
    if not arrays:
        return False
    written = {*map(identity, view.distinct_arguments("put"))}
    foreign = [each for each in arrays if identity(each) not in written]
    if tuple not in view.arguments("put") and not any(results):
        return True
    rows = view.has_action("get") & view.has_type(view.result, tuple)
    pairs = zip(view.values_at(view.key, rows), view.values_at(view.result, rows), strict=True)
    repeats_key = all(isinstance(each, tuple) and len(each) == 2 and each[0] == key for key, each in pairs)
    has_versions = all(len(each) == 2 and identity(each[1]) not in written for each in arrays if each)
    return not (repeats_key or has_versions) and any(not written.isdisjoint(identities(each)) for each in foreign)


def _interpret_whole_reads(view: OperationView) -> bool:
    """Return whether reads without a key return the whole map. If so, give every other operation its key."""
    keyless = ~view.has_value(view.key)
    whole = view.has_action("get") & keyless & ~view.has_value(view.argument)
    results = [each for each in view.distinct(view.result[whole]).values() if each is not None]
    if not results or not all(map(_is_whole_map, results)):
        return False
    written = {*map(identity, view.distinct_arguments("put"))}
    is_register = keyless.all() and all(identity(each) in written for each in results if each)
    if is_register and not view.has_value(view.argument[view.has_action("delete")]).any():
        return False
    requests = {action: _split_requests(view, action, keyless & ~whole) for action in ("put", "get", "delete")}
    if any(each is None for each in requests.values()):
        return False
    keys = {str(key) for parsed in requests.values() for key, _ in (parsed or {}).values()}
    keys |= {*map(str, view.distinct(view.key).values())}
    shown = {str(key) for each in results for key in (each if isinstance(each, Map) else dict(each))}  # type: ignore[arg-type]  # pairs
    if shown and shown.isdisjoint(keys):
        return False
    for action, parsed in requests.items():
        assert parsed is not None
        new_keys = view.translate(view.argument, {code: key for code, (key, _) in parsed.items()})
        arguments = view.translate(view.argument, {code: value for code, (_, value) in parsed.items()})
        view.apply(KEY_FROM_ARGUMENT, view.has_action(action) & keyless & ~whole, key=new_keys, argument=arguments)
    return True


def _is_whole_map(result: Value) -> bool:
    return isinstance(result, Map) or (
        isinstance(result, tuple) and all(isinstance(each, tuple) and len(each) == 2 for each in result)
    )


def _split_requests(view: OperationView, action: str, rows: Mask) -> dict[int, tuple[Value, Any]] | None:
    """Return the key and the value in each argument of an action, by code, or None if some argument has no key."""
    rows = rows & view.has_action(action)
    if not view.has_value(view.argument[rows]).all():
        return None
    requests = {}
    for code, each in view.distinct(view.argument[rows]).items():
        request = split_key(action, each, [*each] if isinstance(each, Map) else ())
        if request is None or (isinstance(each, Map) and len(each) > 1 + (action == "put")):
            return None
        requests[code] = request
    return requests


def _interpret_delete_results(view: OperationView) -> None:
    """Keep of the result of a delete only whether it may have had no effect, as false."""
    rows = view.has_action("delete") & view.has_value(view.result)
    results = view.distinct(view.result[rows])
    missed = [code for code, each in results.items() if each is False or (each == 0 and len(results) > 1)]
    idle = rows & view.among(view.result, missed)
    decision = interpreted("result", "the delete may have had no effect")
    view.apply(decision, idle, result=view.column_of(idle, [False]))
    written = {*map(identity, view.distinct_arguments("put"))}
    local = [code for code, each in results.items() if each == 1 or identity(each) in written]
    decision = ignored("result", "it describes one replica, before convergence")
    view.apply(decision, rows & ~idle & view.among(view.result, local), result=MISSING)
    if (rows & ~idle & view.has_value(view.result)).any():
        set_aside_results(view, "delete", may_be_false=True)
