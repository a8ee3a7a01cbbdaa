"""Inference of versioned key-value histories.

Only the tests in this module run on every history. They read the names of the actions and extra fields, and the codes
of the results of writes. The package `checkers/versioned` is imported if one of them finds a sign of versions.
"""

# ruff: noqa: PLC0415  # see above

from __future__ import annotations

import re
from itertools import chain
from typing import Any, Final

import numpy as np

from ...histories.columnar.columns import ABSENT, CODES
from ...histories.event import Kind
from ...histories.fields import MESSAGES
from ...histories.history import History
from ...histories.values import Map, Value
from ...specs.model import Model, model_name
from ...specs.objects.versioned_kv import VersionedKeyValue
from ...specs.objects.versioned_register import VersionedRegister
from .result import InferenceResult

_FIELD_SIGN: Final = re.compile(r"(?i)ver|rev|etag|match|generation|index|cas|zxid")
_WRITE_SIGN: Final = re.compile(r"(?i)put|set|write|txn|store|update|insert")
_SWAP_SIGN: Final = re.compile(r"(?i)(?<![a-z_-])(?:swap|exchange)|get[-_]?(?:and)?[-_]?(?:set|put)")


def infer_versioned(history: History, model: Model[Any] | None) -> InferenceResult | None:
    """Return the interpretation of a history of a versioned store, or None if it is not one.

    A history qualifies if it has the form of `versioned-kv` or `versioned-register`, if it keeps versions, revisions
    or ETags in extra fields, or if its writes return the previous value. Any other named model is left alone.
    """
    if model is not None and type(model) not in {VersionedKeyValue, VersionedRegister}:
        return None
    results, arguments = _write_results(history)
    sample = history.columns.values[results[0]] if len(results) else None
    own_form = _model_of_result(sample, history)
    may_return_previous = bool(np.isin(results, arguments).any()) or any(
        map(_SWAP_SIGN.search, history.columns.actions)
    )
    if own_form is None and (may_return_previous or any(map(_FIELD_SIGN.search, _field_names(history)))):
        from ..versioned.numberings import interpret

        if (interpretation := interpret(history, model)) is not None:
            checker, name, entries = interpretation
            return InferenceResult(history=history, checker=checker, name=name, coverage=entries)
    chosen = own_form if model is None else model
    if chosen is None:
        return None
    notes = () if model is not None else (f"the model {model_name(chosen)} was guessed from the results of the writes",)
    from ..versioned.check import RevisionChecker
    from ..versioned.registers import RegisterChecker

    if isinstance(chosen, VersionedKeyValue):
        return InferenceResult(history=history, checker=RevisionChecker(chosen), name=chosen.name, notes=notes)
    assert isinstance(chosen, VersionedRegister), "no other model gets here"
    return InferenceResult(history=history, checker=RegisterChecker(chosen), name=chosen.name, notes=notes)


def _write_results(history: History) -> tuple[Any, Any]:
    """Return the codes of the ok results of writes that do not repeat their argument, and of all their arguments."""
    columns, pairing = history.columns, history.pairing
    is_write = columns.has_action([each for each in columns.actions if _WRITE_SIGN.search(each)])[pairing.invocation]
    arguments, completions = columns.value[pairing.invocation[is_write]], pairing.completion[is_write]
    results = columns.value[completions]
    is_ok = (completions != ABSENT) & (columns.kind[completions] == CODES[Kind.OK])
    results = results[is_ok & (results != ABSENT) & (results != arguments)]
    if len(results) and columns.values[results[0]] is None:
        results = results[results != results[0]]
    return results, arguments


def _model_of_result(result: Value, history: History) -> VersionedKeyValue | VersionedRegister | None:
    """Return the model in whose own form a write returned `result`, if any."""
    if not isinstance(result, Map):
        return None
    actions = {history.columns.actions[code] for code in np.unique(history.columns.action[history.pairing.invocation])}
    store_fields = {"revision", "succeeded", "results", "previous", "error"}
    if "revision" in result and result.keys() <= store_fields and actions <= VersionedKeyValue.actions:
        return VersionedKeyValue()
    if (
        "version" in result
        and result.keys() <= {"version", "succeeded", "previous"}
        and actions <= VersionedRegister.actions
    ):
        return VersionedRegister()
    return None


def _field_names(history: History) -> set[str]:
    """Return the names of the extra fields, including those inside requests and responses."""
    extras, indices = history.columns.extras, history.columns.index
    own = extras.values() if len(extras) <= len(indices) else [*filter(None, map(extras.get, indices.tolist()))]
    names = set(chain.from_iterable(own))
    for message in names.intersection(MESSAGES):
        names.update(chain.from_iterable(each for extra in own if isinstance(each := extra.get(message), Map)))
    return names
