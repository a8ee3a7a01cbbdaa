"""Jepsen's versioned registers, whose values are `[version value]`, or `[key [version value]]` if there are several.

An invocation has a null version, and a completion has the version that was read or that the write produced. The value
of a `cas` is `[old new]`. The versions are moved to an extra field, where other recorded histories keep them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Final

import msgspec

from ...histories.coverage import CoverageEntry
from ...histories.values import Map, Value
from ...specs.model import Model
from ...specs.objects.versioned_register import VersionedRegister
from .decisions import interpreted
from .requests import KEY_FROM_ARGUMENT
from .result import InferenceResult
from .view import Codes, OperationView
lazy from ..versioned.layout import Layout
lazy from ..versioned.numberings import COUNTER, INCREASING, RecordedChecker

VERSION: Final = "version"


def interpret_version_pairs(view: OperationView, model: Model[Any] | None) -> InferenceResult | None:
    """Return the interpretation of reads, writes and cas, or None and change nothing if they have another form."""
    has_keys = not view.has_keys and _has_versions(view, lambda recorded: _item(recorded, 1))
    if not has_keys and not _has_versions(view, lambda recorded: recorded):
        return None
    rows = view.has_action(*view.actions)
    if has_keys:
        keys, pairs = _items(view, view.argument, 0), _items(view, view.argument, 1)
        view.apply(KEY_FROM_ARGUMENT, rows, key=keys, argument=pairs, result=_items(view, view.result, 1))
    is_pair, extras = view.has_type(view.result, tuple), dict(view.recorded.columns.extras)
    completions = view.recorded.columns.index[view.pairing.completion[is_pair]].tolist()
    for event, version in zip(completions, view.values_at(_items(view, view.result, 0), is_pair), strict=True):
        extras[event] = Map({**extras.get(event, {}), VERSION: version})
    decision = interpreted("result", "treated as a version and a value")
    view.apply(decision, rows, argument=_items(view, view.argument, 1), result=_items(view, view.result, 1))
    history = view.history()
    return InferenceResult(
        history=history.replace(columns=msgspec.structs.replace(history.columns, extras=extras)),
        checker=RecordedChecker(Layout(version=VERSION), (COUNTER, INCREASING) if model is None else (COUNTER,)),
        name=VersionedRegister.name,
        coverage=(CoverageEntry(kind="field", name=VERSION, treatment="checked", reason="it is part of each result"),),
    )


def _has_versions(view: OperationView, pair_of: Callable[[Value], Value]) -> bool:
    """Return whether no request has a version and some results have one. A refused cas may return false."""
    if _version_types(map(pair_of, filter(None, view.distinct(view.argument).values()))) != {type(None)}:
        return False
    results = filter(None, view.distinct(view.result).values())
    return _version_types(map(pair_of, results)) - {type(None)} == {int}


def _version_types(pairs: Iterable[Value]) -> set[type]:
    """Return the types of the first items, with `object` for a value that is not a pair."""
    return {type(each[0]) if isinstance(each, tuple) and len(each) == 2 else object for each in pairs}


def _item(recorded: Value, at: int) -> Value:
    """Return an item of a pair, or any other value unchanged."""
    return recorded[at] if isinstance(recorded, tuple) and len(recorded) == 2 else recorded


def _items(view: OperationView, codes: Codes, at: int) -> Codes:
    return view.translate(codes, {code: _item(each, at) for code, each in view.distinct(codes).items()})
