"""One JSON array of events, with the fields of JSON Lines; its first object may be a header, too.

[
{"process":0,"type":"invoke","f":"write","value":7},
{"process":0,"type":"ok","f":"write"}
]

It may be a field of an object that says more: `{"run":3,"events":[...]}`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from io import BytesIO
from typing import Any, Final, TypeAlias

from ..errors import MalformedHistory
from ..pages import Paged
from ..sources import PIECE_BYTES, Source
from . import jsonl
from .codec import Draft
from .fields import brief, decode_lines
from .jsonl import add_object, decode_object
from .lines import AtOnce, read_parts
from .native_lines import NativeLines
from .plain import add_json_lines

NAME = "json"

_BEGINS: Final = re.compile(rb"\s*\[\s*\{\s*[\"}]")
LIST: Final = re.compile(rb'"\s*:\s*(?=\[\s*\{)')
"""What stands before a list of objects that is a field of an object."""
_BETWEEN: Final = re.compile(r"[\s,]*")
_NEXT: Final = b",\n"
_JSON: Final = json.JSONDecoder()

Add: TypeAlias = Callable[[dict[str, Any], int, Draft], None]


def recognise(head: bytes) -> bool:
    """Whether it begins with an array that holds an object."""
    return _BEGINS.match(head) is not None


def list_in(head: bytes) -> int:
    """Where in an object that begins like this a list of events begins; 0 where there is none."""
    text = head.decode(
        "latin-1"
    )  # a character to each byte, so that places are the same; what is no ASCII does not matter
    for match in LIST.finditer(head) if text.lstrip().startswith("{") else ():
        try:
            told, _ = _JSON.raw_decode(text, text.index("{", match.end()))
        except (ValueError, RecursionError):
            continue
        if {"process", "type", "f"} <= told.keys() or "upheld" in told:
            return match.end()
    return 0


def read(source: Source, draft: Draft) -> None:
    """Add the events of the array."""
    read_array(source, draft, add_object, add_json_lines)


def write(history: Paged) -> Iterator[bytes]:
    """An array of the header and the events, a line each."""
    return array_of(jsonl.write(history))


def array_of(lines: Iterable[bytes]) -> Iterator[bytes]:
    """An array of objects, which come as lines, one or many at a time."""
    before = b"[\n"
    for objects in lines:
        yield before + objects[:-1].replace(b"\n", _NEXT)
        before = _NEXT
    yield b"\n]\n"


def read_array(source: Source, draft: Draft, add: Add, at_once: AtOnce, *, answers: bool = False) -> None:
    """Add each object of one array, however it is spread over lines; those that have a line each, at once.

    Raises:
        MalformedHistory: this is no array of objects, or one of them is broken and the draft is not lenient.
    """
    array = _Array(draft, add, at_once, line=source.number + 1, is_enclosed=source.is_enclosed)

    def one_by_one(lines: Sequence[bytes], first: int, _: Draft) -> None:
        text = list[str]()
        try:
            text.extend(decode_lines([line], number) for number, line in enumerate(lines, first))
        except MalformedHistory:
            array.take("".join(text), is_last=True)  # what is wrong before that line is said first
            raise
        array.take("".join(text))

    natively = NativeLines("json-item", answers, array.is_between, array.count)
    for piece in source.pieces():
        for first, left in natively.read(piece, source.number, draft):
            read_parts(BytesIO(left).readlines(), first, draft, array.take_lines, one_by_one)
    array.end()


class _Array:
    """An array that is read piece by piece.

    What has begun and not ended waits for more text, and is looked at again when there is twice as much of it.
    """

    def __init__(self, draft: Draft, add: Add, at_once: AtOnce, *, line: int, is_enclosed: bool) -> None:
        self._draft, self._add, self._at_once, self._is_enclosed = draft, add, at_once, is_enclosed
        self._text, self._line, self._event = "", line, 0
        self._more: list[str] = []
        self._size, self._wanted = 0, 0
        self._is_open, self._is_closed = False, False

    def take_lines(self, lines: Sequence[bytes], first: int, draft: Draft) -> bool:
        """Add the objects of these lines at once; whether each had a line, and none asks for a closer look."""
        *objects, rest = b"".join(lines).split(_NEXT)
        if not self.is_between() or rest or len(objects) != len(lines) or not self._at_once(objects, first, draft):
            return False
        self.count(len(lines), len(lines))
        return True

    def is_between(self) -> bool:
        """Whether an object may begin here."""
        return self._is_open and not self._is_closed and not self._size

    def count(self, lines: int, events: int) -> None:
        """Go on behind what was added at once."""
        self._line += lines
        self._event += events

    def take(self, piece: str, *, is_last: bool = False) -> None:
        """Add the objects that end in this piece."""
        self._more.append(piece)
        self._size += len(piece)
        if self._size > self._draft.limits.line_bytes_max + PIECE_BYTES:
            raise self._draft.limits.exceeded("line_bytes_max", "an event has more bytes", line=self._line)
        if is_last or self._size >= self._wanted:
            self._read()

    def _read(self) -> None:
        self._text = "".join((self._text, *self._more))
        self._more.clear()
        at = 0
        while (end := self._end_of_next(at)) > at:
            at = end
        self._text = self._text[at:]
        self._size = len(self._text)
        self._wanted = 2 * self._size

    def end(self) -> None:
        """Refuse an array that has no end, or leave out what has begun in it."""
        self._read()
        if self._text:
            self._event += 1
            self._refuse(_broken(self._text))
        elif not self._is_closed:
            self._refuse(MalformedHistory("the array has no end", hint="Its writer was probably stopped in the middle"))

    def _end_of_next(self, at: int) -> int:
        """Where the text ends that could be read from here: space, a bracket, or an object, which is added."""
        if self._is_closed and self._is_enclosed:
            return self._outside(at)
        begin = self._skip(at)
        sign = self._text[begin : begin + 1]
        if not sign:
            return begin
        if sign == "[" and not self._is_open:
            self._is_open = True
            return begin + 1
        if sign == "]" and self._is_open and not self._is_closed:
            self._is_closed = True
            return begin + 1
        if sign != "{" or not self._is_open or self._is_closed:
            raise _broken(self._text[begin:].partition("\n")[0]).located(line=self._line, event=self._event + 1)
        try:
            _, end = _JSON.raw_decode(self._text, begin)
        except (ValueError, RecursionError):
            return begin
        self._object(self._text[begin:end])
        self._line += self._text.count("\n", begin, end)
        return end

    def _outside(self, at: int) -> int:
        """Pass over what the object around the list says after it."""
        if list_in(b"{" + self._text[at:].encode()):
            raise MalformedHistory("a second list of events", line=self._line, hint="Write each to a file of its own")
        return len(self._text)

    def _skip(self, at: int) -> int:
        match = _BETWEEN.match(self._text, at)
        assert match is not None, "it matches nothing, too"
        self._line += match[0].count("\n")
        return match.end()

    def _object(self, text: str) -> None:
        self._event += 1
        try:
            self._add(decode_object(text.encode()), self._line, self._draft)
        except MalformedHistory as problem:
            self._refuse(problem)

    def _refuse(self, problem: MalformedHistory) -> None:
        self._draft.leave_out(problem.located(line=self._line, event=self._event or None))


def _broken(text: str) -> MalformedHistory:
    """What is wrong with an object that begins here."""
    try:
        decode_object(text.encode())
    except MalformedHistory as problem:
        return problem
    return MalformedHistory(f"{brief(text)} stands where no event can", hint="One array of objects is expected")
