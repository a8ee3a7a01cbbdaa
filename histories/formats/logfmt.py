"""Log lines of `name=value` pairs (logfmt). Each line that describes an operation or event is a table row.

    time=2026-03-01T10:00:00.200Z level=INFO msg=done client=A op=put key=x value=1 start=100 end=200

Other text on a line is ignored, as are other lines.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

import msgspec

from ..errors import MalformedHistory
from ..sources import Source
from .cells import cell_of
from .codec import Draft
from .fields import decode_lines
from .last_line import TORN, cut_cell
from .record_parts import Records
from .records import is_row, may_be_row

NAME = "logfmt"

_PAIR: Final = re.compile(r"""(?:^|(?<=[\s,;|\[(]))([A-Za-z_][\w.-]*)=("(?:[^"\\]|\\.)*"|[^\s"]*)""")
_LOOKED_AT: Final = 1000
"""The number of lines searched for the first operation."""


def recognise(head: bytes) -> bool:
    """Return whether one of the first lines has all the fields of an operation or event."""
    return b"=" in head and any(
        is_row(_pairs(line)) for line in head.decode(errors="replace").split("\n", _LOOKED_AT)[:_LOOKED_AT]
    )


def is_asked_for(head: bytes, requested: Mapping[str, str]) -> bool:
    """Return whether one of the user's column names occurs as `name=` in `head`."""
    return any(f"{name}=".encode() in head for name in requested.values())


def read(source: Source, draft: Draft) -> None:
    """Add the operations or events to `draft`.

    Raises:
        MalformedHistory: A field is missing, or a value is invalid and reading is not lenient.
    """
    records = Records(draft, is_text=True)
    requested, others = {*draft.columns.values()}, 0
    for first, more in source.batches():
        for number, line in enumerate(decode_lines(more, first).split("\n"), first):
            pairs = _pairs(line)
            if requested & pairs.keys() or may_be_row(pairs):
                records.add(number, pairs)
            else:
                others += bool(line.strip())
    if not source.complete and records.lines[-1:] == [source.number]:
        _look_at_end(records, draft)
    if others:
        draft.notes.append(f"ignored {others} log lines that are not events")
    records.end()


def _look_at_end(records: Records, draft: Draft) -> None:
    """Complete, skip or reject a last line without a newline if its last value may be truncated."""
    headings = records.headings
    name = [*records.rows[-1]][-1]
    meaning = next((meaning for meaning, place in headings.places.items() if headings.names[place] == name), None)
    cut = cut_cell(meaning, records.columns(headings, records.rows), lambda: records.before(headings))
    if cut is not None and cut.whole and draft.lenient:
        records.rows[-1][name] = cut.whole
        draft.notes.append(cut.told())
    elif cut is not None:
        records.rows.pop()
        draft.leave_out(MalformedHistory("the last line is truncated", line=records.lines.pop(), hint=TORN))


def _pairs(line: str) -> dict[str, str]:
    """Return the line's values by name, as table cells."""
    return {name: cell_of(_unquoted(value)) if value[:1] == '"' else value for name, value in _PAIR.findall(line)}


def _unquoted(text: str) -> str:
    try:
        return msgspec.json.decode(text, type=str)
    except (msgspec.DecodeError, ValueError):
        return text[1:-1]
