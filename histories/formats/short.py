"""The short notation (`histories.event_notation`) as a file format, for histories written by hand."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ..columns import KINDS, Columns
from ..errors import MalformedHistory
from ..event import NOTHING
from ..header import EMPTY_HEADER
from ..pages import Paged
from ..sources import Source
from ..words import parse_event, render_extra, word
from .codec import Draft
from .fields import decode
from .jsonl import add_header, decode_object, encode_header
from .lines import read_lines
from .short_lines import PlainLines
from .spelling import optional, rest_of, spelt, time_after

NAME = "short"

_HEADER: Final = b"# "


def recognise(head: bytes) -> bool:
    """Return whether the first line that is not a comment is an event."""
    for line in head.split(b"\n"):
        try:
            if parse_event(line.decode(errors="replace")) is not None:
                return True
        except MalformedHistory:
            return False
    return False


def read(source: Source, draft: Draft) -> None:
    read_lines(source, draft, _line, PlainLines().add, closed=False)


def write(history: Paged) -> Iterator[bytes]:
    """Yield one line per event, as `render_event` formats it. A non-empty header is written first, as a comment.

    Raises:
        UsageError: An extra field has the name of a standard field.
    """
    if history.header != EMPTY_HEADER:
        yield _HEADER + encode_header(history.header)
    for page in history.pages():
        yield from _lines(page.own)


def _lines(columns: Columns) -> Iterator[bytes]:
    def rest(index: int) -> str:
        error = columns.errors.get(index)
        text = "" if error is None else f" error={word(error)}"
        return text + render_extra(columns.extras.get(index, NOTHING))

    return spelt(
        (columns.process, lambda code: word(columns.processes[code])),
        (columns.kind, lambda code: f" {KINDS[code]} "),
        (columns.action, lambda code: word(columns.actions[code])),
        (columns.key, optional(" ", columns.values, lambda key: f"{word(key)}:")),
        (columns.value, optional(" ", columns.values, word)),
        (columns.time, time_after(" time=")),
        (columns.node, optional(" node=", columns.nodes, word)),
        (columns.session, optional(" session=", columns.sessions, word)),
        rest_of(columns, "\n", rest),
    )


def _line(line: bytes, number: int, draft: Draft) -> None:
    if line.startswith(_HEADER + b'{"upheld":'):
        add_header(decode_object(line.removeprefix(_HEADER)), draft)
        return
    event = parse_event(decode(line))
    if event is not None:
        draft.add_event(number, event)
