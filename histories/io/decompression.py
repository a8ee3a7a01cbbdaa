"""Decompression (gzip, Zstandard, xz, bzip2) and extraction from zip files."""

from __future__ import annotations

import bz2
import gzip
import io
import lzma
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator
from importlib import import_module
from typing import Any, BinaryIO, Final, TypeAlias

from ..errors import UsageError

PIECE_BYTES: Final = 1 << 18

Errors: TypeAlias = tuple[type[Exception], ...]
UNREADABLE: Final[Errors] = (OSError, EOFError, zlib.error, lzma.LZMAError, zipfile.BadZipFile, UnicodeError)
"""The exceptions raised when reading corrupt data or from a failing disk."""

IsWanted: TypeAlias = Callable[[io.BufferedReader, str], bool]
"""A predicate that selects the file to read from an archive, given its stream and name."""

_MAGIC_BYTES: Final = 16
_ZSTD_LIBRARIES: Final = ("compression.zstd", "backports.zstd")
"""The standard library's module and its backport. Other libraries do not report truncated files."""
_PIPED_BYTES_MAX: Final = 1 << 28
"""The maximum size of a zip file from a pipe, which must be buffered in memory."""
_SPREADSHEET_MEMBERS: Final = ("xl/workbook.xml", "content.xml")
"""The archive members that identify a zip file as a spreadsheet."""


def decompress(stream: io.BufferedReader, path: str, is_wanted: IsWanted) -> tuple[io.BufferedReader, Errors]:
    """Return the decompressed stream, detected by its magic bytes, and the exceptions that reading it may raise.

    Raises:
        UsageError: The required library is missing, or a zip file does not contain exactly one wanted file.
    """
    magic = stream.peek(_MAGIC_BYTES)
    if magic.startswith(b"\x1f\x8b"):
        return buffered(gzip.GzipFile(fileobj=stream)), UNREADABLE
    if magic.startswith(b"\x28\xb5\x2f\xfd"):
        library = zstd_library(path)
        return buffered(library.ZstdFile(stream)), (*UNREADABLE, library.ZstdError)
    if magic.startswith(b"\xfd7zXZ\0"):
        return buffered(lzma.LZMAFile(stream)), UNREADABLE
    if magic.startswith(b"BZh") and magic[4:10] == b"1AY&SY":
        return buffered(bz2.BZ2File(stream)), UNREADABLE
    if magic.startswith((b"PK\3\4", b"PK\5\6")):
        return _open_member(stream, path, is_wanted), UNREADABLE
    return stream, UNREADABLE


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


def _open_member(stream: io.BufferedReader, path: str, is_wanted: IsWanted) -> io.BufferedReader:
    """Open the zip file's only member, or else its only wanted member."""
    archive = zipfile.ZipFile(stream if stream.seekable() else _copy(stream, path))
    names = [info.filename for info in archive.infolist() if not info.is_dir() and not _is_hidden(info.filename)]
    if any(sheet in names for sheet in _SPREADSHEET_MEMBERS):
        raise UsageError(f"{path}: cannot read spreadsheets. Save the sheet with the events as CSV")
    try:
        candidates = (
            names if len(names) == 1 else [name for name in names if is_wanted(buffered(archive.open(name)), name)]
        )
        if len(candidates) == 1:
            return buffered(archive.open(candidates[0]))
    except RuntimeError as error:  # encrypted, or an unsupported compression method
        raise UsageError(f"{path}: cannot be extracted: {error}. Extract it manually") from error
    contents = f"{len(candidates)} histories: {', '.join(candidates)}" if candidates else "no history"
    raise UsageError(f"{path}: the zip file contains {contents}. Extract it, and pass a file or directory")


def _is_hidden(name: str) -> bool:
    return any(part.startswith((".", "__MACOSX")) for part in name.split("/"))


def _copy(stream: BinaryIO, path: str) -> BinaryIO:
    """Return a seekable in-memory copy of `stream`."""
    copy = stream.read(_PIPED_BYTES_MAX + 1)
    if len(copy) > _PIPED_BYTES_MAX:
        raise UsageError(f"{path}: the zip file is too large to read from a pipe. Save it, and pass its path")
    return io.BytesIO(copy)


def zstd_library(path: str) -> Any:
    """Import and return a Zstandard library.

    Raises:
        UsageError: None is installed. The message says what to install to read `path`.
    """
    for module in _ZSTD_LIBRARIES:
        try:
            return import_module(module)
        except ImportError:
            continue
    raise UsageError(
        f"{path}: no Zstandard library is installed. "
        "Run `pip install 'upheld[zstd]'`, or compress and decompress with `zstd` yourself"
    )
