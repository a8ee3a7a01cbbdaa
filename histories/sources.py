"""Where lines come from: a file or standard input, whatever it is packed in, one line at a time and never too much at once."""

from __future__ import annotations

import io
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import takewhile
from pathlib import Path
from typing import BinaryIO, Final, TypeAlias

import msgspec
import numpy as np

from .encodings import NAME_IT, as_utf8, from_code_page, recoded
from .errors import MalformedHistory, UsageError
from .unpacking import UNREADABLE, begun, buffered, stream_of, unpacked
from .values import DEPTH_MAX

STANDARD_INPUT: Final = "standard input"
HEAD_BYTES: Final = 8192
"""How much of a file its format is recognised by."""
PIECE_BYTES: Final = 1 << 18
"""How much of one line a piece holds, where the line ends no value."""

_BYTE_ORDER_MARK: Final = b"\xef\xbb\xbf"


class Limits(msgspec.Struct, frozen=True, kw_only=True):
    """How much a reader takes in, so that no file can exhaust the memory; sizes are those of the decompressed text.

    Attributes:
        line_bytes_max: of one line.
        bytes_max: of the whole.
        events_max: how many events.
        depth_max: how deeply values are nested.
    """

    line_bytes_max: int = 16 * 2**20
    bytes_max: int = 8 * 2**30
    events_max: int = 100_000_000
    depth_max: int = DEPTH_MAX

    def exceeded(self, name: str, what: str, *, line: int | None = None) -> MalformedHistory:
        """The complaint that something is larger than the limit of that name."""
        return MalformedHistory(
            f"{what} than {getattr(self, name):,} (limit {name})",
            line=line,
            hint=f"If it is meant to be so, raise the limit with Limits({name}=...)",
        )


DEFAULT_LIMITS: Final = Limits()


class Source:
    """The lines of one file, in order, without their ends.

    Attributes:
        path: as errors name it.
        number: of the line that was read last, from 1.
        complete: whether that line had an end; the last line of a recorder that was killed may have none.
        is_enclosed: whether what is read stands inside something else, whose rest says nothing.
        passed_over: how many lines were rewritten to nothing.
        taken_for: the encoding, where nothing said which it was.
    """

    def __init__(
        self,
        stream: BinaryIO,
        path: str,
        limits: Limits,
        is_wanted: IsWanted | None = None,
        encoding: str | None = None,
    ) -> None:
        self.path, self.limits = path, limits
        self.number, self.complete, self.is_enclosed = 0, True, False
        self.passed_over, self._taken, self._errors = 0, 0, UNREADABLE
        self._head, self._head_bytes = b"", 0
        self.taken_for: str | None = None

        def may_be_it(member: io.BufferedReader, name: str) -> bool:
            return is_wanted is not None and is_wanted(Source(member, name, limits, encoding=encoding))

        try:
            self._stream, self._errors = unpacked(buffered(stream), path, may_be_it)
            if encoding:
                self._stream = recoded(self._stream, encoding)
            while (head := self.head()) and (text := as_utf8(self._stream, head)):
                self._stream, self._head_bytes = text, 0
            if self.head().startswith(_BYTE_ORDER_MARK):
                self.skip(len(_BYTE_ORDER_MARK))
            self._stream, self._head_bytes = from_code_page(self._stream, self._take_for), 0
        except self._errors as error:
            raise self._unreadable(error) from error

    def _take_for(self, encoding: str) -> None:
        self.taken_for = encoding

    def head(self, size: int = HEAD_BYTES) -> bytes:
        """So many first bytes, or all where there are fewer; they are not consumed."""
        if self._head_bytes < size:
            try:
                self._head, self._stream = begun(self._stream, size)
            except self._errors as error:
                raise self._unreadable(error) from error
            self._head_bytes = size
        return self._head[:size]

    def skip(self, size: int) -> None:
        """Pass over so many of the first bytes, which are no more than those of a head."""
        self.number += self._stream.read(size).count(b"\n")
        self._head_bytes = 0

    def rewrite(self, line: Callable[[bytes], bytes]) -> None:
        """Read on as if each line, which comes with its end, said something else, or nothing: those are counted."""
        read, size = self._stream.readline, self.limits.line_bytes_max + 1

        def lines() -> Iterator[bytes]:
            while told := read(size):
                instead = line(told)
                self.passed_over += instead.isspace() and not told.isspace()
                yield instead

        self._stream, self._head_bytes = stream_of(lines()), 0

    def __iter__(self) -> Iterator[bytes]:
        while line := self._next():
            yield line.rstrip(b"\r\n")

    def batches(self) -> Iterator[tuple[int, list[bytes]]]:
        """The lines of each of the `blocks`, with the number of the first."""
        return ((first, lines_of(text)) for first, text in self.blocks())

    def blocks(self) -> Iterator[tuple[int, bytes]]:
        """Many lines as one text, with the number of the first; line 1 comes alone, since it may say what the others mean.

        A line that is too long is complained about after those before it were given.
        """
        if head := self._next():
            yield self.number, head
        limit = self.limits.line_bytes_max
        while text := self._take(self._stream.read, PIECE_BYTES):
            if not self.complete:
                text += self._take(self._stream.readline, limit + 1)
            first, is_long = self.number + 1, len(text) > limit and max(map(len, lines_of(text))) > limit
            if is_long:
                text = b"".join(line + b"\n" for line in takewhile(lambda line: len(line) <= limit, lines_of(text)))
                self.complete = True  # as far as it is given
            if text:
                self.number += _ends_in(text) + (not text.endswith(b"\n"))
                yield first, text
            if is_long:
                raise self.limits.exceeded("line_bytes_max", "the line has more bytes", line=self.number + 1)

    def pieces(self) -> Iterator[bytes]:
        """The text for formats in which an end of line is only space: many lines at once with their ends, line 1 by itself.

        A format like that may hold all that it has in one line: one that is longer than a piece is cut after a brace. What
        waits for its end is no longer than a line may be. `number` is that of the line in which the piece begins.
        """
        self.number += 1
        rest, read = b"", self._stream.readline
        while more := self._take(read, PIECE_BYTES):
            piece = rest + more
            cut = piece.rfind(b"\n") + 1 or piece.rfind(b"}") + 1
            rest, read = piece[cut:], self._stream.read
            ends = _ends_in(piece)
            if cut:
                yield piece[:cut]
            self.number += ends
            if len(rest) > self.limits.line_bytes_max:
                raise self.limits.exceeded("line_bytes_max", "a value has more bytes", line=self.number)
        if rest:
            yield rest

    def _next(self) -> bytes:
        limit = self.limits.line_bytes_max
        line = self._take(self._stream.readline, limit + 1)
        self.number += bool(line)
        if len(line) > limit:
            raise self.limits.exceeded("line_bytes_max", "the line has more bytes", line=self.number)
        return line

    def _take(self, read: Callable[[int], bytes], bytes_max: int) -> bytes:
        """What comes next of the stream."""
        try:
            taken = read(bytes_max)
        except self._errors as error:
            raise self._unreadable(error) from error
        self._taken += len(taken)
        if self._taken > self.limits.bytes_max:
            raise self.limits.exceeded("bytes_max", "the file has more bytes", line=self.number + 1)
        if taken:
            self.complete = taken.endswith(b"\n")
        return taken

    def _unreadable(self, error: Exception) -> MalformedHistory | UsageError:
        if isinstance(error, OSError) and error.errno is not None:
            return UsageError(f"{self.path}: cannot be read: {error.strerror}")
        if isinstance(error, UnicodeDecodeError):
            return MalformedHistory(f"damaged {error.encoding.upper()}: {error.reason}", path=self.path, hint=NAME_IT)
        return MalformedHistory(
            f"the compressed data is damaged or cut off ({error})",
            path=self.path,
            hint="Decompress it by hand (`gzip -dc`, `xz -dc`, `zstd -dc`) and read what is left",
        )


def _ends_in(text: bytes) -> int:
    return int(np.count_nonzero(np.frombuffer(text, dtype=np.uint8) == ord("\n")))  # faster than `bytes.count`


def lines_of(text: bytes) -> list[bytes]:
    """The lines of a text, without their ends."""
    lines = text.removesuffix(b"\n").split(b"\n")
    return [line.rstrip(b"\r") for line in lines] if b"\r" in text else lines


IsWanted: TypeAlias = Callable[[Source], bool]
"""Whether this is what one looks for among the files in an archive."""


@contextmanager
def open_source(
    path: Path | str,
    limits: Limits = DEFAULT_LIMITS,
    is_wanted: IsWanted | None = None,
    encoding: str | None = None,
) -> Iterator[Source]:
    """The lines of this file, or of standard input for `-`; how it is packed, and its encoding, is seen from its first bytes.

    Raises:
        UsageError: it cannot be opened, or is an archive with no wanted file in it, or with several.
        MalformedHistory: it is damaged from the beginning.
    """
    if str(path) == "-":
        yield Source(sys.stdin.buffer, STANDARD_INPUT, limits, is_wanted, encoding)
        return
    try:
        stream = Path(path).open("rb", buffering=HEAD_BYTES)  # noqa: SIM115  # closed below; what opening raises is not what reading raises
    except (OSError, ValueError) as error:
        raise UsageError(f"{path}: cannot be read: {getattr(error, 'strerror', None) or error}") from error
    with stream:
        yield Source(stream, str(path), limits, is_wanted, encoding)
