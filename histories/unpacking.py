"""What is in a file that is packed: decompressed, or taken out of a zip file."""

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

from .errors import UsageError

PIECE_BYTES: Final = 1 << 18

Errors: TypeAlias = tuple[type[Exception], ...]
UNREADABLE: Final[Errors] = (OSError, EOFError, zlib.error, lzma.LZMAError, zipfile.BadZipFile, UnicodeError)
"""What is raised while one reads on where the data is damaged, or the disk."""

IsWanted: TypeAlias = Callable[[io.BufferedReader, str], bool]
"""Whether a file in an archive, which has that name, is what one looks for."""

_MAGIC_BYTES: Final = 16
_ZSTD_LIBRARIES: Final = ("compression.zstd", "backports.zstd")
"""The standard library's, and the same for older Pythons. (Others take a file that is cut off for one that has ended.)"""
_PIPED_BYTES_MAX: Final = 1 << 28
"""How much of a zip file is kept in memory where it comes from a pipe."""
_SHEETS: Final = ("xl/workbook.xml", "content.xml")
"""What a zip file has in it that is a spreadsheet."""


def unpacked(stream: io.BufferedReader, path: str, is_wanted: IsWanted) -> tuple[io.BufferedReader, Errors]:
    """What is in a stream that may be compressed, as its first bytes tell, and what reading it may raise.

    Raises:
        UsageError: there is no library for it, or it is a zip file with no wanted file in it, or with several.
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
        return _member(stream, path, is_wanted), UNREADABLE
    return stream, UNREADABLE


def buffered(stream: Any) -> io.BufferedReader:
    """The same stream, with a buffer that can be looked into."""
    return stream if isinstance(stream, io.BufferedReader) else io.BufferedReader(stream)


def begun(stream: io.BufferedReader, size: int) -> tuple[bytes, io.BufferedReader]:
    """So many first bytes, or all where there are fewer, and a stream that still has them."""
    head = stream.peek(size)[:size]
    if len(head) == size:
        return head, stream
    head = stream.read(size)  # a pipe shows only what has come so far, and a buffer what it holds
    return head, stream_of(pieces_of(stream, head))


def pieces_of(stream: io.BufferedReader, first: bytes = b"") -> Iterator[bytes]:
    """What a stream still has, piece by piece, after this."""
    yield first
    while piece := stream.read(PIECE_BYTES):
        yield piece


class _Pieces(io.RawIOBase):
    """Reads what comes piece by piece."""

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
    """A stream of what comes piece by piece."""
    return io.BufferedReader(_Pieces(pieces))


def _member(stream: io.BufferedReader, path: str, is_wanted: IsWanted) -> io.BufferedReader:
    """The one file in a zip file that is wanted, or the only one."""
    archive = zipfile.ZipFile(stream if stream.seekable() else _copy(stream, path))
    names = [info.filename for info in archive.infolist() if not info.is_dir() and not _is_hidden(info.filename)]
    if any(sheet in names for sheet in _SHEETS):
        raise UsageError(f"{path}: a spreadsheet. Save the sheet with the events as CSV")
    try:
        found = names if len(names) == 1 else [name for name in names if is_wanted(buffered(archive.open(name)), name)]
        if len(found) == 1:
            return buffered(archive.open(found[0]))
    except RuntimeError as error:  # a password, or a way of compressing that Python does not know
        raise UsageError(f"{path}: cannot be unpacked: {error}. Unpack it by hand") from error
    told = f"{len(found)} histories in it: {', '.join(found)}" if found else "no history in it"
    raise UsageError(f"{path}: a zip file with {told}. Unpack it, and name a file or its folder")


def _is_hidden(name: str) -> bool:
    return any(part.startswith((".", "__MACOSX")) for part in name.split("/"))


def _copy(stream: BinaryIO, path: str) -> BinaryIO:
    """The same bytes where one can go back and forth."""
    copy = stream.read(_PIPED_BYTES_MAX + 1)
    if len(copy) > _PIPED_BYTES_MAX:
        raise UsageError(f"{path}: a large zip file, of which the end is needed first. Save it, and name the file")
    return io.BytesIO(copy)


def zstd_library(path: str) -> Any:
    """Whichever library for Zstandard there is.

    Raises:
        UsageError: there is none; the text says what to install for this file.
    """
    for module in _ZSTD_LIBRARIES:
        try:
            return import_module(module)
        except ImportError:
            continue
    raise UsageError(
        f"{path}: Zstandard, and no library for it is installed. "
        "`pip install 'upheld[zstd]'`, or compress and decompress with `zstd` yourself"
    )
