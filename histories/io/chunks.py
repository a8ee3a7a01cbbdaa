"""Conversions between binary streams and iterables of chunks."""

from __future__ import annotations

import io
from collections.abc import Iterable, Iterator
from typing import Any, Final

PIECE_BYTES: Final = 1 << 18
"""The size of the chunks in which input is read."""


def buffered(stream: Any) -> io.BufferedReader:
    """Return `stream` as a `BufferedReader`, which supports `peek`."""
    return stream if isinstance(stream, io.BufferedReader) else io.BufferedReader(stream)


def peek_head(stream: io.BufferedReader, size: int) -> tuple[bytes, io.BufferedReader]:
    """Return up to `size` leading bytes, and a stream that still starts with them."""
    head = stream.peek(size)[:size]
    if len(head) == size:
        return head, stream
    head = stream.read(size)  # `peek` returns only what is buffered or has arrived in the pipe
    return head, stream_of(pieces_of(stream, head))


def pieces_of(stream: io.BufferedReader, first: bytes = b"") -> Iterator[bytes]:
    """Yield `first`, then the rest of `stream` in chunks."""
    yield first
    while piece := stream.read(PIECE_BYTES):
        yield piece


class _ChunkStream(io.RawIOBase):
    """A raw stream over an iterable of chunks."""

    def __init__(self, pieces: Iterable[bytes]) -> None:
        self._pieces, self._rest = iter(pieces), memoryview(b"")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not self._rest:
            piece = next(self._pieces, None)
            if piece is None:
                return 0
            self._rest = memoryview(piece)
        size = min(len(buffer), len(self._rest))
        buffer[:size], self._rest = self._rest[:size], self._rest[size:]
        return size


def stream_of(pieces: Iterable[bytes]) -> io.BufferedReader:
    """Return a stream that reads the concatenation of `pieces`."""
    return io.BufferedReader(_ChunkStream(pieces))
