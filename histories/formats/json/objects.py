"""Reading a sequence of JSON objects: one per line, concatenated with any line layout, or in arrays."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any, Final

from ...errors import MalformedHistory
from ...io.sources import HEAD_BYTES, Source
from ...values import DEPTH_HINT
from ..codec import PartialHistory
from ..line_based.fields import abbreviate, decode_lines
from ..log_lines import try_decode
from .jsonl import decode_object

_JSON: Final = json.JSONDecoder()
_BETWEEN: Final = re.compile(r"[\s,]*")
_WORD_MAX: Final = 64
"""A syntax error this close to the end of the buffer may be a token that continues in the next chunk."""
_TRUNCATION_HINT: Final = "The writer was probably interrupted; pass --lenient to skip the object"


def first_object(head: bytes) -> dict[str, Any]:
    """Return the first object in `head`, or an empty dict if there is no complete one."""
    text = head.decode(errors="replace").lstrip().removeprefix("[").lstrip()
    try:
        value = _JSON.raw_decode(text)[0]
    except ValueError, RecursionError:
        return {}
    return value if isinstance(value, dict) else {}


def read_objects(source: Source, draft: PartialHistory) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yield each object with its first line number. A malformed one raises, or is skipped if reading is lenient."""
    if not source.is_rewritten and not has_one_object_per_line(source):
        yield from _ObjectStream(source, draft)
        return
    for first, lines in source.batches():
        for number, line in enumerate(lines, first):
            try:
                if line.strip():
                    yield number, decode_object(line)
            except MalformedHistory as problem:
                is_truncated = number == source.number and not source.complete
                draft.skip_or_raise(truncation_error(number) if is_truncated else problem.located(line=number))


def read_objects_with_text(source: Source, draft: PartialHistory) -> Iterator[tuple[int, dict[str, Any], str]]:
    """Like `read_objects`, but also yield the text of each object. It is empty if the file has one object per line."""
    if has_one_object_per_line(source):
        yield from ((line, fields, "") for line, fields in read_objects(source, draft))
    else:
        stream = _ObjectStream(source, draft)
        yield from ((line, fields, stream.last_text()) for line, fields in stream)


def lines_of_elements(text: str, field: str, first_line: int) -> Iterator[int]:
    """Yield the line of each element of the arrays called `field` in `text`, which is valid JSON."""
    opening, line, counted, at = re.compile(rf'(?<!\\)"{field}"\s*:\s*\['), first_line, 0, 0
    while match := opening.search(text, at):
        at = match.end()
        while (gap := _BETWEEN.match(text, at)) and text[gap.end()] != "]":
            line, counted = line + text.count("\n", counted, gap.end()), gap.end()
            yield line
            at = _JSON.raw_decode(text, counted)[1]


def _first_line(source: Source) -> bytes:
    """Return the whole first line if it may be an object, or else its start."""
    size, head = HEAD_BYTES, source.head()
    while len(head) == size <= source.limits.line_bytes_max and b"\n" not in head and head.lstrip()[:1] == b"{":
        size *= 8
        head = source.head(size)
    return head.partition(b"\n")[0]


def has_one_object_per_line(source: Source) -> bool:
    return isinstance(try_decode(_first_line(source)), dict)


class _ObjectStream:
    """An iterator over JSON objects with any line layout, optionally inside an array."""

    def __init__(self, source: Source, draft: PartialHistory) -> None:
        self._source, self._draft, self._pieces = source, draft, source.pieces()
        self._text, self._at, self._line = "", 0, source.number + 1
        self._last_start = 0

    def last_text(self) -> str:
        """Return the text of the object that was just yielded."""
        return self._text[self._last_start : self._at]

    def __iter__(self) -> Iterator[tuple[int, dict[str, Any]]]:
        self._skip()
        self._at += self._text.startswith("[", self._at)
        while self._skip() and self._skip_end_of_array():
            line = self._line
            try:
                value = self._parse_value()
            except MalformedHistory as problem:
                self._draft.skip_or_raise(problem)
                return
            if isinstance(value, dict):
                yield line, value
            else:
                self._draft.skip_or_raise(MalformedHistory(f"expected an object, got {abbreviate(value)}", line=line))

    def _skip_end_of_array(self) -> bool:
        """Skip the brackets between concatenated arrays, and return whether an element follows."""
        while self._text[self._at] == "]":
            self._at += 1
            if self._source.opening or not self._skip():
                return False
            self._at += self._text[self._at] == "["
            if not self._skip():
                return False
        return True

    def _skip(self) -> bool:
        """Skip separators, and return whether any text follows."""
        while True:
            match = _BETWEEN.match(self._text, self._at)
            assert match is not None, "the pattern matches the empty string"
            self._advance_to(match.end())
            if self._at < len(self._text) or not self._read_more():
                return self._at < len(self._text)

    def _parse_value(self) -> Any:
        """Parse the value at the current position."""
        while True:
            try:
                value, end = _JSON.raw_decode(self._text, self._at)
            except RecursionError as error:
                raise MalformedHistory("a value is nested too deeply", line=self._line, hint=DEPTH_HINT) from error
            except json.JSONDecodeError as error:
                is_truncated = error.msg.startswith("Unterminated") or not self._text[error.pos :].strip()
                if (is_truncated or len(self._text) - error.pos < _WORD_MAX) and self._read_more():
                    continue
                self._advance_to(error.pos)
                raise (
                    truncation_error(self._line)
                    if is_truncated
                    else MalformedHistory(f"not JSON: {error.msg}", line=self._line)
                ) from error
            except ValueError as error:
                raise MalformedHistory("a number has far too many digits", line=self._line) from error
            self._last_start = self._at
            self._advance_to(end)
            return value

    def _advance_to(self, offset: int) -> None:
        self._line += self._text.count("\n", self._at, offset)
        self._at = offset

    def _read_more(self) -> bool:
        """Read until the buffer has at least doubled, and return whether there was more input."""
        self._text, self._at = self._text[self._at :], 0
        chunks, size = [self._text], 0
        for piece in self._pieces:
            chunks.append(decode_lines(piece.split(b"\n"), self._source.number))
            size += len(piece)
            if size >= len(self._text):
                break
        self._text = "".join(chunks)
        return size > 0


def truncation_error(line: int) -> MalformedHistory:
    return MalformedHistory("the last object is truncated", line=line, hint=_TRUNCATION_HINT)
