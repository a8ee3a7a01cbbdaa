"""The header field that makes a JSON Lines history a kept file, which has notes among its events."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from ...errors import MalformedHistory
from ...kept import RunRecord

RECORD_FIELD: Final = "upheld_run"
"""It holds a `RunRecord`, and is not part of the history's `Header`."""


def decode_record(value: Any) -> RunRecord:
    """Return the record in the header's field, or raise `MalformedHistory`."""
    try:
        return msgspec.convert(value, RunRecord)
    except msgspec.ValidationError as error:
        raise MalformedHistory(str(error), field=RECORD_FIELD) from error


def require_whole(record: RunRecord, events: int, notes: int, last_line: int) -> None:
    """Raise `MalformedHistory` if the file has fewer events or notes than its header says."""
    for name, found, expected in (("events", events, record.events), ("notes", notes, record.notes)):
        if found < expected:
            raise MalformedHistory(
                f"the file was cut short: it has {found:,} of its {expected:,} {name}",
                line=last_line,
                hint=f'Copy it again. If you deleted lines on purpose, set "{name}" in its header to {found}',
            )
