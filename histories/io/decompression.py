"""Decompression (gzip, Zstandard, xz, bzip2) and extraction from zip files.

Each library is imported when a file needs it, so that reading an uncompressed file imports none.
"""

from __future__ import annotations

import io
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import IO, BinaryIO, Final, TypeAlias
lazy import bz2
lazy import gzip
lazy import lzma
lazy import zipfile
lazy from compression import zstd

from ..errors import input_error
from .chunks import PIECE_BYTES, stream_of
from .expansion import Decompressor, Errors, check_size, expand
from .limits import Limits

UNREADABLE: Final[Errors] = (OSError, EOFError, zlib.error, UnicodeError)
"""The exceptions raised when reading corrupt data or from a failing disk. Some libraries add their own."""

IsWanted: TypeAlias = Callable[[io.BufferedReader, str], bool]
"""A predicate that selects the file to read from an archive, given its stream and name."""

_MAGIC_BYTES: Final = 16
_PIPED_FLOORS_MAX: Final = 2
"""The maximum size of a zip file from a pipe, which is buffered in memory, as a multiple of the expansion floor."""
_SPREADSHEET_MEMBERS: Final = ("xl/workbook.xml", "content.xml")
"""The archive members that identify a zip file as a spreadsheet."""


def decompress(
    stream: io.BufferedReader, path: str, limits: Limits, is_wanted: IsWanted
) -> tuple[io.BufferedReader, Errors]:
    """Return the decompressed stream, detected by its magic bytes, and the exceptions that reading it may raise.

    Raises:
        UsageError: A zip file does not contain exactly one wanted file.
        LimitExceeded: The data expands beyond `limits`. Reading the stream may raise this, too.
    """
    magic, errors = stream.peek(_MAGIC_BYTES), UNREADABLE
    open_: Decompressor
    if magic.startswith(b"\x1f\x8b"):
        open_ = gzip.open
    elif magic.startswith(b"\x28\xb5\x2f\xfd"):
        open_, errors = zstd.ZstdFile, (*UNREADABLE, zstd.ZstdError)
    elif magic.startswith(b"\xfd7zXZ\0"):
        open_, errors = lzma.open, (*UNREADABLE, lzma.LZMAError)
    elif magic.startswith(b"BZh") and magic[4:10] == b"1AY&SY":
        open_ = bz2.open
    elif magic.startswith((b"PK\3\4", b"PK\5\6")):
        with _zip_errors_as_os_errors():
            return _open_member(stream, path, limits, is_wanted), errors
    else:
        return stream, errors
    return stream_of(expand(stream, open_, errors, path, limits)), errors


def _open_member(stream: io.BufferedReader, path: str, limits: Limits, is_wanted: IsWanted) -> io.BufferedReader:
    """Open the zip file's only member, or else its only wanted member."""
    file = stream if stream.seekable() else _copy(stream, path, limits)
    archive_bytes, archive = file.seek(0, io.SEEK_END), zipfile.ZipFile(file)
    names = [info.filename for info in archive.infolist() if not info.is_dir() and not _is_hidden(info.filename)]
    if any(sheet in names for sheet in _SPREADSHEET_MEMBERS):
        raise input_error(path, "cannot read spreadsheets. Save the sheet with the events as CSV")
    try:
        candidates = (
            names
            if len(names) == 1
            else [name for name in names if is_wanted(stream_of(_member_pieces(archive.open(name))), name)]
        )
        if len(candidates) == 1:
            member = archive.getinfo(candidates[0])  # `zipfile` returns no more than the declared size
            check_size(path, limits, min(member.compress_size, archive_bytes), member.file_size)
            return stream_of(_member_pieces(archive.open(member)))
    except RuntimeError as error:  # encrypted, or an unsupported compression method
        raise input_error(path, f"cannot be extracted: {error}. Extract it manually") from error
    contents = f"{len(candidates)} histories: {', '.join(candidates)}" if candidates else "no history"
    raise input_error(path, f"the zip file contains {contents}. Extract it, and pass a file or directory")


def _member_pieces(member: IO[bytes]) -> Iterator[bytes]:
    with _zip_errors_as_os_errors():
        while piece := member.read(PIECE_BYTES):
            yield piece


@contextmanager
def _zip_errors_as_os_errors() -> Iterator[None]:
    """Convert the exceptions for a corrupt zip file, so that callers can catch them without importing `zipfile`."""
    try:
        yield
    except (lzma.LZMAError, zipfile.BadZipFile) as error:
        raise OSError(str(error)) from error


def _is_hidden(name: str) -> bool:
    return any(part.startswith((".", "__MACOSX")) for part in name.split("/"))


def _copy(stream: BinaryIO, path: str, limits: Limits) -> BinaryIO:
    """Return a seekable in-memory copy of `stream`."""
    copy = io.BytesIO()
    while piece := stream.read(PIECE_BYTES):
        copy.write(piece)
        if copy.tell() > _PIPED_FLOORS_MAX * limits.expansion_floor_bytes:
            raise input_error(
                path,
                "the zip file is too large to read from a pipe. Save it and pass its path, or raise the "
                "limit with --limit expansion-floor=N",
            )
    return copy
