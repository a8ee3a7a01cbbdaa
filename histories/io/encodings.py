"""Conversion of input text to UTF-8 with LF line endings.

See docs/reference/check-files.md.
"""

from __future__ import annotations

import codecs
import io
import re
from collections.abc import Callable, Iterator
from typing import Final

from ..errors import MalformedHistory, UsageError
from .chunks import pieces_of, stream_of

CODE_PAGE: Final = "windows-1252"
"""The encoding assumed for files that are not UTF-8."""
ENCODING_HINT: Final = "Save it as UTF-8, or name its encoding, as in --encoding cp1252"

_BYTE_ORDER_MARKS: Final = (
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
_FIRST_READ_BYTES: Final = 1 << 14
"""The size of the first read. It is small because scanning a directory needs only the start of each file."""
_ESCAPE: Final = b"\x1b"
_COLOR: Final = re.compile(rb"\x1b\[[\d;]*m")
"""An ANSI color code, as found in text copied from a terminal."""
_INCOMPLETE_BYTES_MAX: Final = 16
_INCOMPLETE: Final = re.compile(rb"(?:[\xc0-\xff][\x80-\xbf]{0,3}|\x1b[^m]*)\Z")
"""A multi-byte character or color code that may continue in the next chunk."""
_CHARACTERS: Final = {byte: bytes([byte]).decode(CODE_PAGE, "ignore") or chr(byte) for byte in range(0x80, 0xA0)}
"""The bytes that Windows-1252 decodes differently from Latin-1, which has a character for every byte."""
_NOT_SINGLE_BYTE: Final = re.compile(rb"[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\x80-\xff]\\|\0")
"""Bytes that rule out a single-byte code page: valid UTF-8, half of a Japanese or Chinese character, or NUL."""
_UTF16_LINE: Final = re.compile(rb"\n(?<=(?:[\t\r -~]\0){8}\n)|(?:[ -~]\0){16}")
"""The end or a longer part of a line in UTF-16, of either byte order."""
_ASCII_LINE: Final = re.compile(rb"\n(?<=[\t\r\n -~]{32})(?<![^\t ,;]{32})")
"""The end of a line in ASCII. It needs a separator, because Japanese and Chinese in UTF-16 can have only ASCII bytes."""
_LINE_END_BYTES: Final = 32
"""The most bytes that these two patterns look at."""


class MixedEncodings(MalformedHistory):
    """A file has lines in UTF-16 and lines in another encoding. Either kind would be skipped as the noise of a log."""


def validate_encoding(encoding: str) -> None:
    """Raise `UsageError` if Python does not know `encoding`."""
    try:
        b"a".decode(encoding, "replace")
    except (LookupError, ValueError) as error:
        raise UsageError(
            f"unknown encoding {encoding!r}; try cp1252, latin-1, cp437, cp1251, shift_jis, gbk or utf-16"
        ) from error


def as_utf8(stream: io.BufferedReader, head: bytes) -> io.BufferedReader | None:
    """Return `stream` converted to UTF-8 with LF line endings, or None if `head` shows that no conversion is needed.

    PowerShell writes UTF-16, with or without a byte order mark. Old programs end lines with a carriage return.
    """
    if encoding := _detect_wide_encoding(head):
        return transcode(stream, encoding)
    if b"\r" in head[:-1] and b"\n" not in head:
        return stream_of(piece.replace(b"\r", b"\n") for piece in pieces_of(stream))
    return None


def _detect_wide_encoding(head: bytes) -> str | None:
    """Return the UTF-16 or UTF-32 encoding that `head` indicates, or None."""
    for mark, encoding in _BYTE_ORDER_MARKS:
        if head.startswith(mark):
            return encoding
    match [byte != 0 for byte in head[:4]]:
        case [True, False, True, False]:
            return "utf-16-le"
        case [False, True, False, True]:
            return "utf-16-be"
    return None


def transcode(stream: io.BufferedReader, encoding: str) -> io.BufferedReader:
    """Return `stream` converted from `encoding` to UTF-8."""
    return stream_of(_transcode_chunks(stream, encoding))


def from_code_page(stream: io.BufferedReader, on_guess: Callable[[str], None]) -> io.BufferedReader:
    """Return `stream` as UTF-8. If it turns out to use a legacy code page, call `on_guess` with the assumed encoding."""
    return stream_of(_clean_chunks(stream, _EncodingGuesser(on_guess)))


def _transcode_chunks(stream: io.BufferedReader, encoding: str) -> Iterator[bytes]:
    decoder = codecs.getincrementaldecoder(encoding)()
    pieces = pieces_of(stream)
    for piece in _refusing(_ASCII_LINE, pieces) if codecs.lookup(encoding).name.startswith("utf-16") else pieces:
        yield decoder.decode(piece).encode()  # drops an incomplete final character; its line is truncated


def _refusing(foreign_line: re.Pattern[bytes], pieces: Iterator[bytes]) -> Iterator[bytes]:
    """Yield the pieces, and raise `MixedEncodings` at one that has the end of a line in the other encoding."""
    tail = b""
    for piece in pieces:
        can_match = foreign_line is _ASCII_LINE or b"\0" in tail or b"\0" in piece  # saves most files the search
        if can_match and foreign_line.search(tail + piece):
            raise MixedEncodings(
                "the file mixes UTF-16 with another encoding, as after `>>` in Windows PowerShell",
                hint="Write all of it as UTF-8. If it has only ASCII characters, it is enough to delete the NUL bytes",
            )
        tail = (tail + piece[-_LINE_END_BYTES:])[-_LINE_END_BYTES:]
        yield piece


def _clean_chunks(stream: io.BufferedReader, convert: Callable[[bytes], bytes]) -> Iterator[bytes]:
    """Yield converted chunks that end on a character boundary, without ANSI color codes."""
    rest = b""
    for piece in _refusing(_UTF16_LINE, pieces_of(stream, stream.read(_FIRST_READ_BYTES))):
        text = rest + piece if rest else piece
        incomplete = _INCOMPLETE.search(text, max(len(text) - _INCOMPLETE_BYTES_MAX, 0))
        complete, rest = (text[: incomplete.start()], text[incomplete.start() :]) if incomplete else (text, b"")
        yield convert(_COLOR.sub(b"", complete) if _ESCAPE in complete else complete)
    yield convert(_COLOR.sub(b"", rest))


class _EncodingGuesser:
    """Converts successive chunks to UTF-8. The first non-ASCII chunk determines the encoding of the whole stream."""

    def __init__(self, on_guess: Callable[[str], None]) -> None:
        self._on_guess, self._is_utf8, self._is_legacy = on_guess, False, False

    def __call__(self, text: bytes) -> bytes:
        if self._is_utf8 or text.isascii():
            return text
        if not self._is_legacy:
            self._is_utf8 = _is_utf8(text) or _NOT_SINGLE_BYTE.search(text) is not None
            if self._is_utf8:
                return text  # invalid bytes are reported later, with their line
            self._is_legacy = True
            self._on_guess(CODE_PAGE)
        elif _NOT_SINGLE_BYTE.search(text):
            raise MalformedHistory(f"the file is not in {CODE_PAGE}, or mixes encodings", hint=ENCODING_HINT)
        return text.decode("latin-1").translate(_CHARACTERS).encode()


def _is_utf8(text: bytes) -> bool:
    try:
        text.decode()
    except UnicodeDecodeError:
        return False
    return True
