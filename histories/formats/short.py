"""One event per line, such as `0 invoke put x: 1`, for histories written by hand."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ..columnar.columns import KINDS, Columns
from ..columnar.pages import Paged
from ..errors import MalformedHistory
from ..event import NOTHING
from ..event_notation import format_token, parse_event, render_extra
from ..header import EMPTY_HEADER
from ..io.sources import Source
from .codec import PartialHistory
from .json.jsonl import add_header, decode_object, encode_header
from .line_based.fields import decode
from .line_based.reader import read_lines
from .line_based.writer import format_lines, optional_field, time_field, trailing_fields
lazy from .short_fast_path import PlainLines

NAME = "short"

_HEADER: Final = b"# "


def recognize(head: bytes) -> bool:
    """Return whether the first line that is not a comment is an event."""
    for line in head.split(b"\n"):
        try:
            if parse_event(line.decode(errors="replace")) is not None:
                return True
        except MalformedHistory as problem:  # reading applies the actual depth limit
            return problem.code == "depth" and line[:1].isalnum()
    return False


def read(source: Source, draft: PartialHistory) -> None:
    read_lines(source, draft, _line, PlainLines().add, closed=False)


def write(history: Paged) -> Iterator[bytes]:
    """Yield one line per event, as `render_event` formats it. A non-empty header is written first, as a comment.

    Raises:
        UsageError: An extra field has the name of a standard field.
    """
    if history.recorded_header != EMPTY_HEADER:
        yield _HEADER + encode_header(history.recorded_header)
    for page in history.pages():
        yield from _lines(page.own)


def _lines(columns: Columns) -> Iterator[bytes]:
    def format_trailing_fields(index: int) -> str:
        error = columns.errors.get(index)
        text = "" if error is None else f" error={format_token(error)}"
        return text + render_extra(columns.extras.get(index, NOTHING))

    return format_lines(
        (columns.process, lambda code: format_token(columns.processes[code])),
        (columns.kind, lambda code: f" {KINDS[code]} "),
        (columns.action, lambda code: format_token(columns.actions[code])),
        (columns.key, optional_field(" ", columns.values, lambda key: f"{format_token(key)}:")),
        (columns.value, optional_field(" ", columns.values, format_token)),
        (columns.time, time_field(" time=")),
        (columns.node, optional_field(" node=", columns.nodes, format_token)),
        (columns.session, optional_field(" session=", columns.sessions, format_token)),
        trailing_fields(columns, "\n", format_trailing_fields),
    )


def _line(line: bytes, number: int, draft: PartialHistory) -> None:
    if line.startswith(_HEADER + b'{"upheld":'):
        add_header(decode_object(line.removeprefix(_HEADER)), draft)
        return
    event = parse_event(decode(line), draft.limits.depth_max)
    if event is not None:
        draft.add_event(number, event)
