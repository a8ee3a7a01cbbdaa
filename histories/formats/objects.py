"""JSON objects in a file: one a line, one after the other however they are spread over lines, or all in one array."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any, Final

from ..errors import MalformedHistory
from ..sources import HEAD_BYTES, Source
from .codec import Draft
from .fields import brief, decode_lines
from .jsonl import decode_object

_JSON: Final = json.JSONDecoder()
_BETWEEN: Final = re.compile(r"[\s,]*")
_WORD_MAX: Final = 64
"""So near to the end of what was read a word may go on."""
_TORN: Final = "Its writer was probably stopped in the middle; --lenient leaves it out"


def first_object(head: bytes) -> dict[str, Any]:
    """The first object of a file that begins like this; an empty one where it has no end here."""
    text = head.decode(errors="replace").lstrip().removeprefix("[").lstrip()
    try:
        told = _JSON.raw_decode(text)[0]
    except (ValueError, RecursionError):
        return {}
    return told if isinstance(told, dict) else {}


def objects(source: Source, draft: Draft) -> Iterator[tuple[int, dict[str, Any]]]:
    """Every object with the line in which it begins. What is broken is left out, or raises where readers are strict."""
    if _is_whole(_first_line(source)):
        for first, lines in source.batches():
            yield from _one_a_line(source, draft, first, lines)
    else:
        yield from _Spread(source, draft)


def _first_line(source: Source) -> bytes:
    """The first line if it may be an object, or its beginning."""
    size, head = HEAD_BYTES, source.head()
    while len(head) == size <= source.limits.line_bytes_max and b"\n" not in head and head.lstrip()[:1] == b"{":
        size *= 8
        head = source.head(size)
    return head.partition(b"\n")[0]


def _is_whole(line: bytes) -> bool:
    try:
        decode_object(line)
    except MalformedHistory:
        return False
    return True


def _one_a_line(source: Source, draft: Draft, first: int, lines: list[bytes]) -> Iterator[tuple[int, dict[str, Any]]]:
    for number, line in enumerate(lines, first):
        if not line or line.isspace():
            continue
        try:
            yield number, decode_object(line)
        except MalformedHistory as problem:
            is_torn = number == source.number and not source.complete
            draft.leave_out(_torn(number) if is_torn else problem.located(line=number))


class _Spread:
    """The objects of a text that comes piece by piece, which may stand in an array."""

    def __init__(self, source: Source, draft: Draft) -> None:
        self._source, self._draft, self._pieces = source, draft, source.pieces()
        self._text, self._at, self._line = "", 0, source.number + 1

    def __iter__(self) -> Iterator[tuple[int, dict[str, Any]]]:
        self._skip()
        self._at += self._text.startswith("[", self._at)
        while self._skip() and self._text[self._at] != "]":
            line = self._line
            try:
                told = self._next()
            except MalformedHistory as problem:
                self._draft.leave_out(problem)
                return
            if isinstance(told, dict):
                yield line, told
            else:
                self._draft.leave_out(MalformedHistory(f"not an object, but {brief(told)}", line=line))

    def _skip(self) -> bool:
        """Pass over what stands between objects; whether something follows."""
        while True:
            match = _BETWEEN.match(self._text, self._at)
            assert match is not None, "it matches nothing, too"
            self._go_to(match.end())
            if self._at < len(self._text) or not self._read_on():
                return self._at < len(self._text)

    def _next(self) -> Any:
        """What begins here."""
        while True:
            try:
                told, end = _JSON.raw_decode(self._text, self._at)
            except RecursionError as error:
                raise MalformedHistory("a value is nested far too deeply", line=self._line) from error
            except json.JSONDecodeError as error:
                is_torn = error.msg.startswith("Unterminated") or not self._text[error.pos :].strip()
                if (is_torn or len(self._text) - error.pos < _WORD_MAX) and self._read_on():
                    continue
                self._go_to(error.pos)
                raise (
                    _torn(self._line) if is_torn else MalformedHistory(f"not JSON: {error.msg}", line=self._line)
                ) from error
            except ValueError as error:
                raise MalformedHistory("a number has far too many digits", line=self._line) from error
            self._go_to(end)
            return told

    def _go_to(self, place: int) -> None:
        self._line += self._text.count("\n", self._at, place)
        self._at = place

    def _read_on(self) -> bool:
        """Read at least as much as waits; whether there was more."""
        self._text, self._at = self._text[self._at :], 0
        more, size = [self._text], 0
        for piece in self._pieces:
            more.append(decode_lines(piece.split(b"\n"), self._source.number))
            size += len(piece)
            if size >= len(self._text):
                break
        self._text = "".join(more)
        return size > 0


def _torn(line: int) -> MalformedHistory:
    return MalformedHistory("the last object is torn", line=line, hint=_TORN)
