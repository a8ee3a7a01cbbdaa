"""A JSON array of events with the same fields as JSON Lines. The first object may be a header.

[
{"process":0,"type":"invoke","f":"write","value":7},
{"process":0,"type":"ok","f":"write"}
]

The array may be a field of a larger object: `{"run":3,"events":[...]}`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from io import BytesIO
from typing import Any, Final, TypeAlias

from ...columnar.pages import Paged
from ...errors import MalformedHistory
from ...io.sources import PIECE_BYTES, Source
from ..codec import PartialHistory
from ..enclosing import account_for_enclosing
from ..line_based.fields import abbreviate, decode_lines
from ..line_based.native_lines import NativeLines
from ..line_based.reader import BulkParser, read_bisecting
from . import jsonl
from .fast_path import add_json_lines
from .jsonl import add_object, decode_object
from .objects import first_object

NAME = "json"

_BEGINS: Final = re.compile(rb"\s*\[\s*\{\s*[\"}]")
LIST: Final = re.compile(rb'"\s*:\s*(?=\[\s*\{)')
"""The end of an object key whose value is an array of objects."""
_PASSES_MAX: Final = 8
_BETWEEN: Final = re.compile(r"[\s,]*")
_SEPARATOR: Final = b",\n"
_JSON: Final = json.JSONDecoder()

Add: TypeAlias = Callable[[dict[str, Any], int, PartialHistory], None]


def recognize(head: bytes) -> bool:
    """Return whether `head` starts with an array of objects."""
    return _BEGINS.match(head) is not None


def find_event_list(head: bytes) -> int:
    """Return the offset of an array of events inside the object that `head` starts, or 0 if there is none."""
    text = head.decode("latin-1")  # one character per byte preserves offsets; non-ASCII text is irrelevant here
    if not text.lstrip().startswith("{") or not ('"process"' in text or '"upheld"' in text):
        return 0
    budget = _PASSES_MAX * len(text)  # nested lists are decoded once for each level
    for match in LIST.finditer(head):
        if budget < 0:
            break
        try:
            first, end = _JSON.raw_decode(text, text.index("{", match.end()))
        except ValueError, RecursionError:
            budget -= len(text)
            continue
        budget -= end - match.end()
        if {"process", "type", "f"} <= first.keys() or "upheld" in first:
            return match.end()
    return 0


def read(source: Source, draft: PartialHistory) -> None:
    read_array(source, draft, add_object, add_json_lines)


def write(history: Paged) -> Iterator[bytes]:
    """Yield an array of the header and the events, one per line."""
    return array_of(jsonl.write(history))


def array_of(lines: Iterable[bytes]) -> Iterator[bytes]:
    """Wrap batches of JSON lines in an array."""
    before = b"[\n"
    for objects in lines:
        yield before + objects[:-1].replace(b"\n", _SEPARATOR)
        before = _SEPARATOR
    yield b"\n]\n"


def read_array(
    source: Source, draft: PartialHistory, add: Add, parse_bulk: BulkParser, *, has_result_field: bool = False
) -> None:
    """Add each object of one array, with any line layout. Objects that have a line each are added in bulk.

    Raises:
        MalformedHistory: The file is not an array of objects, or an object is malformed and reading is not lenient.
    """
    array = _ArrayReader(draft, add, parse_bulk, line=source.number + 1, is_enclosed=bool(source.opening))

    def parse_each(lines: Sequence[bytes], first: int, _: PartialHistory) -> None:
        text = list[str]()
        try:
            text.extend(decode_lines([line], number) for number, line in enumerate(lines, first))
        except MalformedHistory:
            array.take("".join(text), is_last=True)  # report errors on earlier lines first
            raise
        array.take("".join(text))

    native_lines = NativeLines("json-item", has_result_field, array.is_between, array.count)
    for piece in source.pieces():
        for first, unparsed in native_lines.read(piece, source.number, draft):
            read_bisecting(BytesIO(unparsed).readlines(), first, draft, array.take_lines, parse_each)
    array.end()
    if source.opening:
        account_for_enclosing(first_object(f"{source.opening}null{''.join(array.rest)}".encode()), draft)


class _ArrayReader:
    """An incremental reader of a JSON array.

    An incomplete object is buffered, and parsed again when the buffer has doubled in size.
    """

    def __init__(
        self, draft: PartialHistory, add: Add, parse_bulk: BulkParser, *, line: int, is_enclosed: bool
    ) -> None:
        self._draft, self._add, self._parse_bulk, self._is_enclosed = draft, add, parse_bulk, is_enclosed
        self._text, self._line, self._event = "", line, 0
        self._chunks: list[str] = []
        self.rest: list[str] = []
        self._size, self._retry_size = 0, 0
        self._is_open, self._is_closed = False, False

    def take_lines(self, lines: Sequence[bytes], first: int, draft: PartialHistory) -> bool:
        """Try to add these lines in bulk, which requires one plain event per line. Return whether they were added."""
        *objects, rest = b"".join(lines).split(_SEPARATOR)
        if not self.is_between() or rest or len(objects) != len(lines) or not self._parse_bulk(objects, first, draft):
            return False
        self.count(len(lines), len(lines))
        return True

    def is_between(self) -> bool:
        """Return whether the reader is between two elements of the array."""
        return self._is_open and not self._is_closed and not self._size

    def count(self, lines: int, events: int) -> None:
        """Advance past the lines and events that the fast path has read."""
        self._line += lines
        self._event += events

    def take(self, piece: str, *, is_last: bool = False) -> None:
        """Add the objects that end in `piece`."""
        self._chunks.append(piece)
        self._size += len(piece)
        if self._size > self._draft.limits.line_bytes_max + PIECE_BYTES:
            raise self._draft.limits.exceeded("line_bytes_max", "an event has more bytes", line=self._line)
        if is_last or self._size >= self._retry_size:
            self._read()

    def _read(self) -> None:
        self._text = "".join((self._text, *self._chunks))
        self._chunks.clear()
        at = 0
        while (end := self._consume_next(at)) > at:
            at = end
        self._text = self._text[at:]
        self._size = len(self._text)
        self._retry_size = 2 * self._size

    def end(self) -> None:
        """Finish reading. An unclosed array or object is an error, or is skipped if reading is lenient."""
        self._read()
        if self._text:
            self._event += 1
            self._skip_or_raise(_syntax_error(self._text))
        elif not self._is_closed:
            self._skip_or_raise(MalformedHistory("the array is not closed", hint="The writer was probably interrupted"))

    def _consume_next(self, at: int) -> int:
        """Consume whitespace, a bracket or an object (which is added) at offset `at`, and return the offset after it."""
        if self._is_closed and self._is_enclosed:
            return self._skip_enclosing(at)
        begin = self._skip(at)
        character = self._text[begin : begin + 1]
        if not character:
            return begin
        if character == "[" and not self._is_open:
            self._is_open = True
            return begin + 1
        if character == "]" and self._is_open and not self._is_closed:
            self._is_closed = True
            return begin + 1
        if character != "{" or not self._is_open or self._is_closed:
            raise _syntax_error(self._text[begin:].partition("\n")[0]).located(line=self._line, event=self._event + 1)
        try:
            _, end = _JSON.raw_decode(self._text, begin)
        except ValueError, RecursionError:
            return begin
        self._add_object(self._text[begin:end])
        self._line += self._text.count("\n", begin, end)
        return end

    def _skip_enclosing(self, at: int) -> int:
        """Keep the rest of the object that encloses the array in `rest`."""
        if find_event_list(b"{" + self._text[at:].encode()):
            raise MalformedHistory(
                "found a second list of events", line=self._line, hint="Put each list in its own file"
            )
        self.rest.append(self._text[at:])
        return len(self._text)

    def _skip(self, at: int) -> int:
        match = _BETWEEN.match(self._text, at)
        assert match is not None, "the pattern matches the empty string"
        self._line += match[0].count("\n")
        return match.end()

    def _add_object(self, text: str) -> None:
        self._event += 1
        try:
            self._add(decode_object(text.encode()), self._line, self._draft)
        except MalformedHistory as problem:
            self._skip_or_raise(problem)

    def _skip_or_raise(self, problem: MalformedHistory) -> None:
        self._draft.skip_or_raise(problem.located(line=self._line, event=self._event or None))


def _syntax_error(text: str) -> MalformedHistory:
    """Return the error for `text`, which was found where an object was expected."""
    try:
        decode_object(text.encode())
    except MalformedHistory as problem:
        return problem
    return MalformedHistory(f"unexpected {abbreviate(text)}", hint="The file must be one array of objects")
