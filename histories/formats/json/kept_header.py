"""The header field that makes a JSON Lines history a kept file, which has notes among its events."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from ...errors import MalformedHistory
from ...kept import RECORD_FIELD, RunRecord
from .notes import decode_note

_CITED_FIELDS: Final = ("time", "node", "kind", "facts", "fields")
"""The items of a note that an anomaly cites. The last is optional."""


def decode_record(value: Any) -> RunRecord:
    """Return the record in the header's field, or raise `MalformedHistory`."""
    try:
        record = msgspec.convert(value, RunRecord)
    except msgspec.ValidationError as error:
        raise MalformedHistory(str(error), field=RECORD_FIELD) from error
    cited = (note for claim in record.claims if claim.anomaly for note in claim.anomaly.facts)
    for fields in (*record.diagnostics, *(dict(zip(_CITED_FIELDS, each, strict=False)) for each in cited)):
        decode_note(fields)
    return record


def require_whole(record: RunRecord, events: int, notes: int, last_line: int) -> None:
    """Raise `MalformedHistory` if the file has fewer events or notes than its header says."""
    for name, found, expected in (("events", events, record.events), ("notes", notes, record.notes)):
        if found < expected:
            raise MalformedHistory(
                f"the file was cut short: it has {found:,} of its {expected:,} {name}",
                line=last_line,
                hint=f'Copy it again. If you deleted lines on purpose, set "{name}" in its header to {found}',
            )
