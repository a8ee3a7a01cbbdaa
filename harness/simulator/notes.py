"""The validation and copying of the values in a node's note."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...histories.errors import UsageError
from ...histories.trace import NO_FIELDS
from ...histories.values import Map, Value, freeze
from .stored_values import SCALARS


def freeze_note(kind: str, facts: tuple[Any, ...], fields: Mapping[str, Any]) -> tuple[tuple[Value, ...], Map]:
    """Return immutable copies of the facts and fields of a note.

    Raises:
        UpheldError: The kind is not a string, or a value is not a JSON value.
    """
    if not isinstance(kind, str):
        raise UsageError(f"a note starts with its kind, as in note('leads', term); got {kind!r:.60}")
    for fact in facts:
        if fact.__class__ not in SCALARS and not (fact.__class__ is tuple and SCALARS.issuperset(map(type, fact))):
            facts = tuple(one if one.__class__ in SCALARS else freeze(one) for one in facts)
            break
    return facts, Map({name: freeze(value) for name, value in fields.items()}) if fields else NO_FIELDS
