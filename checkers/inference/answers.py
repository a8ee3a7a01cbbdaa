"""Answers that are written down in another form than the models expect."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import numpy as np

from ...histories.columns import ABSENT
from ...histories.event import Missing
from ...histories.values import Map, Value
from .grammar import ASKS, GIVES, KEY, SETS, SWAPS, field, held, inside
from .revision import Codes, Mask, Revision, Unclear

_DONE: Final = frozenset({"ok", "success", "succeeded", "swapped", "done", "stored"})
"""Words, and names of fields, by which clients say that something took effect."""

_NOTHING: Final = frozenset({"(nil)", "nil", "null", "none", "empty", "not found", "not_found", "notfound"})
"""Words for what is not there, where nobody wrote them."""

_IDS: Final = ("id", "value", "uid", "uuid")

_ACKNOWLEDGED: Final = GIVES | {"delete"}


def acknowledgements(revision: Revision) -> Iterator[str]:
    """Leave out what updates answer; it is no observation."""
    for action in sorted(revision.actions & _ACKNOWLEDGED):
        mine = revision.does(action) & revision.is_ok
        says = mine & revision.says(revision.result) & (revision.result != revision.argument)
        told = dict(revision.different(revision.result[says]))
        refused = says & np.isin(revision.result, [code for code, value in told.items() if value is False])
        if refused.any() and action not in {"add", "delete"}:
            raise Unclear(
                f"{revision.example(refused)} says no, and is ok: did it take effect? If not, record it as a fail"
            )
        revision.result = np.where(says, np.int32(ABSENT), revision.result)
        odd = says & (revision.told != revision.asked)
        if not all(says_done(value) for _, value in revision.different(revision.told[odd])):
            yield f"what {action} answers is taken for an acknowledgement, as in {revision.example(odd)}"


def swaps(revision: Revision) -> Iterable[str]:
    """Answer every successful cas with true: many repeat their argument, or say nothing."""
    mine = revision.does(*SWAPS) & revision.is_ok
    if not mine.any():
        return ()
    silent = mine & (~revision.says(revision.result) | (revision.result == revision.asked))
    told = revision.different(revision.result[mine & ~silent])
    meant = {code: _took_effect(value) for code, value in told}
    unclear = mine & ~silent & np.isin(revision.result, [code for code, each in meant.items() if each is None])
    if unclear.any():
        raise Unclear(f"did {revision.example(unclear)} take effect? Its completion says so with true or false")
    result = revision.replaced(revision.result, mine & ~silent, revision.result, meant)
    anything = {code: True for code, _ in revision.different(revision.asked[silent])}
    revision.result = revision.replaced(result, silent, revision.asked, anything)
    return ()


def readings(revision: Revision) -> Iterator[str]:
    """Take what was read out of pairs with its key, and out of objects, unless somebody wrote just these."""
    mine = revision.does(*ASKS) & revision.says(revision.result)
    wrote = revision.does(*GIVES, *SWAPS)
    different = revision.different(revision.result[mine])
    nothing = {code: None for code, value in different if isinstance(value, str) and value.lower() in _NOTHING}
    if nothing and not np.isin([*nothing], revision.argument[wrote]).any():
        yield f"there was nothing to read, as in {revision.example(_rows(mine, revision.result, nothing))}"
        revision.result = revision.replaced(revision.result, mine, revision.result, nothing)
    told = [(code, value) for code, value in different if isinstance(value, tuple | Map)]
    if not told or np.isin([code for code, _ in told], revision.argument[wrote]).any():
        return
    if revision.has_keys:
        arrays = [(code, value) for code, value in told if isinstance(value, tuple)]
        if arrays and all(len(value) == 2 for _, value in arrays):
            _take_with_key(revision, mine, {code: (value[0], value[1]) for code, value in arrays})
        named = {code: next(iter(value.items())) for code, value in told if isinstance(value, Map) and len(value) == 1}
        if named and _take_with_key(revision, mine, named):
            yield f"what was read stands under its key, as in {revision.example(_rows(mine, revision.told, named))}"
            told = [(code, value) for code, value in told if code not in named]
    is_set = not revision.actions.isdisjoint(SETS)
    objects = {code: held(value) for code, value in told if isinstance(value, Map) or (_is_row(value) and not is_set)}
    if any(isinstance(value, Map) for _, value in revision.different(revision.argument[wrote])):
        return
    meant = {code: value for code, value in objects.items() if not isinstance(value, Missing)}
    if meant:
        rows = _rows(mine, revision.result, meant)
        revision.result = revision.replaced(revision.result, mine, revision.result, meant)
        yield f"what was read is taken from an object, as in {revision.example(rows)}"


def identifiers(revision: Revision) -> Iterator[str]:
    """Take identifiers out of the messages that they came in."""
    mine = revision.is_ok & revision.says(revision.result)
    told = {code: inside(value) for code, value in revision.different(revision.result[mine]) if isinstance(value, Map)}
    meant = {code: field(fields, _IDS) for code, fields in told.items() if len(fields) == 1}
    if meant and not any(isinstance(value, Missing) for value in meant.values()):
        revision.result = revision.replaced(revision.result, mine, revision.result, meant)
        yield f"identifiers are taken from objects, as in {revision.example(_rows(mine, revision.told, meant))}"


def _is_row(told: Value) -> bool:
    """Whether it is an object in an array of its own, as a query for one row answers."""
    return isinstance(told, tuple) and len(told) == 1 and isinstance(told[0], Map)


def _take_with_key(revision: Revision, mine: Mask, parts: Mapping[int, tuple[Value, Value]]) -> bool:
    """Take these values from answers that name the key that was asked for, if all of them do."""
    keys = revision.replaced(revision.key, mine, revision.result, {code: key for code, (key, _) in parts.items()})
    if not np.array_equal(keys, revision.key):
        return False
    meant = {code: value for code, (_, value) in parts.items()}
    revision.result = revision.replaced(revision.result, mine, revision.result, meant)
    return True


def _rows(mine: Mask, codes: Codes, some: Iterable[int]) -> Mask:
    """Those of the operations that have one of some codes."""
    return mine & np.isin(codes, [*some])


def says_done(value: Value) -> bool:
    """Whether it only says that something took effect."""
    if isinstance(value, Map):
        kind = value.get("type")
        return isinstance(kind, str) and kind.endswith("_ok") and not inside(value).keys() - {*KEY}
    return value is True or (isinstance(value, str) and value.lower() in _DONE)


def _took_effect(told: Value) -> bool | None:
    """What a cas answers, as a yes or no; None where that is neither."""
    if isinstance(told, Map) and not says_done(told):
        said = [value for name, value in told.items() if name.lower() in _DONE]
        told = said[0] if len(said) == 1 else None
    return told if isinstance(told, bool) else True if says_done(told) else None
