"""Lines of names with their values, as many loggers write them (logfmt). Each that tells an operation or an event is a row.

    time=2026-03-01T10:00:00.200Z level=INFO msg=done client=A op=put key=x value=1 start=100 end=200

What else stands in a line is passed over, and so are other lines.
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
"""In so many lines the first operation is looked for."""


def recognise(head: bytes) -> bool:
    """Whether one of the first lines names all that an operation or an event needs."""
    return b"=" in head and any(
        is_row(_pairs(line)) for line in head.decode(errors="replace").split("\n", _LOOKED_AT)[:_LOOKED_AT]
    )


def is_asked_for(head: bytes, asked: Mapping[str, str]) -> bool:
    """Whether one of the names that somebody gave to a column stands before a value."""
    return any(f"{name}=".encode() in head for name in asked.values())


def read(source: Source, draft: Draft) -> None:
    """Add what the lines tell.

    Raises:
        MalformedHistory: a name is missing, or a value is not what it should be and the draft is not lenient.
    """
    records = Records(draft, is_text=True)
    asked, others = {*draft.columns.values()}, 0
    for first, more in source.batches():
        for number, line in enumerate(decode_lines(more, first).split("\n"), first):
            pairs = _pairs(line)
            if asked & pairs.keys() or may_be_row(pairs):
                records.add(number, pairs)
            else:
                others += bool(line.strip())
    if not source.complete and records.lines[-1:] == [source.number]:
        _look_at_end(records, draft)
    if others:
        draft.notes.append(f"passed over {others} lines of the log that are no events")
    records.end()


def _look_at_end(records: Records, draft: Draft) -> None:
    """Leave the last line out, which has no end, if its last value may be a part of a longer one."""
    headings = records.headings
    name = [*records.rows[-1]][-1]
    meaning = next((meaning for meaning, place in headings.places.items() if headings.names[place] == name), None)
    cut = cut_cell(meaning, records.columns(headings, records.rows), lambda: records.before(headings))
    if cut is not None and cut.whole and draft.lenient:
        records.rows[-1][name] = cut.whole
        draft.notes.append(cut.told())
    elif cut is not None:
        records.rows.pop()
        draft.leave_out(MalformedHistory("the last line is torn", line=records.lines.pop(), hint=TORN))


def _pairs(line: str) -> dict[str, str]:
    """The names with their values, as the cells of a table have them."""
    return {name: cell_of(_unquoted(value)) if value[:1] == '"' else value for name, value in _PAIR.findall(line)}


def _unquoted(text: str) -> str:
    try:
        return msgspec.json.decode(text, type=str)
    except (msgspec.DecodeError, ValueError):
        return text[1:-1]
