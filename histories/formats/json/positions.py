"""Detection of a field `index` that holds the position of a list edit, and not the number of the event."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Any, Final

import msgspec

from ...coverage import CoverageEntry
from ..codec import PartialHistory

_EDIT: Final = re.compile(rb'"f"\s*:\s*"(?:ins|del|remove|splice|move)', re.IGNORECASE)
_ENTRY: Final = CoverageEntry(
    kind="field", name="index", treatment="interpreted", reason="read as pos, because it does not number the events"
)


def index_is_position(head: bytes) -> bool:
    """Return whether the first lines have list edits with an `index`, and the events lack distinct indices."""
    if b'"index"' not in head or not _EDIT.search(head):
        return False
    indices, has_position = [], False
    for line in head.splitlines():
        with suppress(msgspec.DecodeError, ValueError, RecursionError):
            fields = msgspec.json.decode(line)
            if isinstance(fields, dict) and fields.get("type") in ("invoke", "ok"):  # may be unhashable
                indices.append(index if type(index := fields.get("index")) is int else None)
                has_position |= indices[-1] is not None and _EDIT.search(line) is not None
    return has_position and (None in indices or len(set(indices)) < len(indices))


def with_position(fields: dict[str, Any], line: int, draft: PartialHistory) -> dict[str, Any]:
    """Return the fields of an event with `index` renamed to `pos`."""
    if "index" in fields and "pos" not in fields:
        fields["pos"] = fields.pop("index")
        draft.tally.add(_ENTRY, line)
    return fields
