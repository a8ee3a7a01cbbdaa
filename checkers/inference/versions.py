"""Inference of versioned key-value histories.

Only the tests in this module run on every history. They read the names of the actions and extra fields, and the codes
of the results of writes. The package `checkers/versioned` is imported if one of them finds a sign of versions.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import chain
from typing import Any, Final

import numpy as np

from ...histories.columnar.columns import ABSENT, CODES, Codes, distinct_codes
from ...histories.event import Kind
from ...histories.field_names import UNLOGGED_VALUE
from ...histories.fields import MESSAGES
from ...histories.history import History
from ...histories.values import Map, Value
from ...specs.model import Model, model_name
from ...specs.objects.versioned_kv import VersionedKeyValue
from ...specs.objects.versioned_register import VersionedRegister
from .result import InferenceResult
from .view import OperationView
lazy from ..versioned.check import RevisionChecker
lazy from ..versioned.numberings import interpret
lazy from ..versioned.registers import RegisterChecker
lazy from ..versioned.vocabulary import is_version_field
lazy from .version_pairs import interpret_version_pairs

_FIELD_SIGN: Final = re.compile(r"(?i)ver|rev|etag|match|generation|index|cas|zxid")
_WRITE_SIGN: Final = re.compile(r"(?i)put|set|write|txn|store|update|insert|del|remove")
_SWAP_SIGN: Final = re.compile(r"(?i)(?<![a-z_-])(?:swap|exchange)|get[-_]?(?:and)?[-_]?(?:set|put)")
_CONDITION_SIGN: Final = re.compile(r"(?i)if[-_]?(?:absent|not[-_]?exists)|(?:set|put)[-_]?nx")
_OWN_FORMS: Final = (
    (VersionedKeyValue, "revision", {"revision", "succeeded", "results", "previous", "deleted", "error"}),
    (VersionedRegister, "version", {"version", "succeeded", "previous", "deleted"}),
)
"""Each model, the field by which the result of a write is recognized, and all fields that such a result may have."""

SAMPLED_RESULTS_MAX: Final = 20


def infer_versioned(view: OperationView, model: Model[Any] | None) -> InferenceResult | None:
    """Return the interpretation of a history of a versioned store, or None if it is not one.

    A history qualifies if it has the form of `versioned-kv` or `versioned-register`, if it keeps versions, revisions
    or ETags in extra fields or in pairs with the values, or if its writes return the previous value. Any other
    named model is left alone.
    """
    if model is not None and type(model) not in {VersionedKeyValue, VersionedRegister}:
        return None
    writes_pairs = view.actions <= {"read", "write", "cas"} and view.arguments("write", "cas") == {tuple}
    if writes_pairs and (inferred := interpret_version_pairs(view, model)) is not None:
        return inferred
    history = view.history()
    results, arguments = _write_results(history)
    own_form = _model_of_results([history.columns.values[code] for code in results[:SAMPLED_RESULTS_MAX]], history)
    has_sign = own_form is None and (_may_return_previous(history, results, arguments) or _has_version_field(history))
    if has_sign and (interpretation := interpret(history, model)) is not None:
        checker, name, entries = interpretation
        return InferenceResult(history=history, checker=checker, name=name, coverage=entries)
    chosen = own_form if model is None else model
    if chosen is None:
        return None
    name = model_name(chosen)
    notes = (f"the model {name} was guessed from the results of the writes",) if model is None else ()
    if isinstance(chosen, VersionedKeyValue):
        return InferenceResult(history=history, checker=RevisionChecker(chosen), name=name, notes=notes)
    assert isinstance(chosen, VersionedRegister), "no other model gets here"
    return InferenceResult(history=history, checker=RegisterChecker(chosen), name=name, notes=notes)


def _write_results(history: History) -> tuple[Codes, Codes]:
    """Return the codes of the ok results of writes that do not repeat their argument, and of all their arguments."""
    columns, pairing = history.columns, history.pairing
    is_write = columns.has_action([each for each in columns.actions if _WRITE_SIGN.search(each)])[pairing.invocation]
    arguments, completions = columns.value[pairing.invocation[is_write]], pairing.completion[is_write]
    results = columns.value[completions]
    is_ok = (completions != ABSENT) & (columns.kind[completions] == CODES[Kind.OK])
    return results[is_ok & (results != ABSENT) & (results != arguments)], arguments


def _may_return_previous(history: History, results: Codes, arguments: Codes) -> bool:
    """Return whether an action is a swap or a put-if-absent, or writes return what others sent and not one word."""
    if any(_SWAP_SIGN.search(each) or _CONDITION_SIGN.search(each) for each in history.columns.actions):
        return True
    is_sent = np.isin(results, arguments)
    is_acknowledgement = len(results) > SAMPLED_RESULTS_MAX and bool((results == results[0]).all())
    return bool(is_sent.any()) and not is_acknowledgement


def _model_of_results(results: Sequence[Value], history: History) -> Model[Any] | None:
    """Return the model in whose own form writes returned these results, if any."""
    for model, field, fields in _OWN_FORMS:
        if any(isinstance(each, Map) and field in each and each.keys() <= fields for each in results):
            columns = history.columns
            codes = distinct_codes(columns.action[history.pairing.invocation])
            return model() if {columns.actions[code] for code in codes} <= model.actions else None
    return None


def _has_version_field(history: History) -> bool:
    """Return whether an extra field, or one inside a request or response, is named like a version or marks a lacking value."""
    extras, indices = history.columns.extras, history.columns.index
    own = extras.values() if len(extras) <= len(indices) else [*filter(None, map(extras.get, indices.tolist()))]
    names = set(chain.from_iterable(own))
    for message in names.intersection(MESSAGES):
        names.update(chain.from_iterable(each for extra in own if isinstance(each := extra.get(message), Map)))
    if UNLOGGED_VALUE in names:
        return True
    if not any(map(_FIELD_SIGN.search, names)):
        return False
    return any(map(is_version_field, names))
