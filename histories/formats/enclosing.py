"""The other fields of an object that encloses a list of events or rows, as in `{"initial":0,"operations":[...]}`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

import msgspec

from ..coverage import CoverageEntry
from ..field_names import field_role, is_metadata, plain_name, split_words, vocabulary
from ..values import normalize_numbers, to_json
from .codec import PartialHistory
from .line_based.fields import frozen_field

_IGNORED: Final = CoverageEntry(
    kind="field", name="enclosing object", treatment="ignored", reason="its other fields are not used by any check"
)
_INITIAL_NAMES: Final = vocabulary("initial initvalue initialvalue initstate initialstate")
_COLLECTIONS: Final = (Mapping, list, tuple)
"""The types of an initial value that may instead hold one value for each key."""
_SETTINGS: Final = vocabulary("capacity clocks clockerrorns clockskew defaultvalue nilread realtime")


def account_for_enclosing(fields: Mapping[str, Any], draft: PartialHistory) -> None:
    """Use the initial value among `fields`, and record the others that could change the verdict on the events read."""
    draft.tally.add(_IGNORED, count=0)
    for name, is_nested in dict.fromkeys(_names(fields)):
        if plain_name(name) in _INITIAL_NAMES and not is_nested and not isinstance(fields[name], _COLLECTIONS):
            initial = frozen_field(fields, name, draft.limits.depth_max)
            draft.header = msgspec.structs.replace(draft.header, initial=initial)
            reason = f"read from the field {name} of the enclosing object"
            entry = CoverageEntry(
                kind="initial", name=to_json(normalize_numbers(initial)), treatment="interpreted", reason=reason
            )
            draft.tally.add(entry, count=0)
        elif (unchecked := _unchecked(name)) is not None:
            for event in range(len(draft)):
                draft.tally.add(unchecked, count=0, event=event)


def _names(fields: Mapping[str, Any]) -> Iterator[tuple[str, bool]]:
    """Yield the name of each field that is not null or an empty collection, and whether it is in a nested object."""
    objects = [fields]
    for each in objects:
        objects += [value for value in each.values() if isinstance(value, Mapping)]
        yield from ((name, each is not fields) for name, value in each.items() if value not in (None, {}, [], ()))


def _unchecked(name: str) -> CoverageEntry | None:
    """Return the entry for a field that could change what all operations mean, or None for any other."""
    if split_words(name)[:1] in (["init"], ["initial"]) and not is_metadata(name):
        reason = f"the field {name} of the enclosing object may give the initial state"
        remedy = "pass --initial or --initial-by-key"
        return CoverageEntry(kind="initial", name="values", treatment="unchecked", reason=reason, remedy=remedy)
    if plain_name(name) in _SETTINGS or field_role(name) == "expiry":
        reason = "it is in the enclosing object, and may apply to every operation"
        return CoverageEntry(kind="field", name=name, treatment="unchecked", reason=reason)
    return None
