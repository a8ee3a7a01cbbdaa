"""Enforcement of the limits on the size to which compressed data expands.

Parsing is far slower than decompression, and keeps what it reads. So the start of a large file
is decompressed a second time and only counted, which refuses a decompression bomb before its content is parsed.
"""

from __future__ import annotations

import io
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, BinaryIO, Final, TypeAlias

from .chunks import PIECE_BYTES, pieces_of, stream_of
from .limits import Limits

Decompressor: TypeAlias = Callable[[BinaryIO], Any]
"""Opens a stream of compressed data, and returns the decompressed stream."""
Errors: TypeAlias = tuple[type[Exception], ...]

_PREVIEW_BYTES_MAX: Final = 4 << 20
"""The most compressed data that is held in memory for the second decompression."""
_PREVIEW_AFTER_BYTES: Final = 2 << 20
"""The second decompression waits until this much has been read, so that detecting the format of a file stays cheap."""


def expand(
    stream: io.BufferedReader, open_: Decompressor, errors: Errors, path: str, limits: Limits
) -> Iterator[bytes]:
    """Yield the decompressed chunks of `stream`. `errors` are the exceptions that corrupt data causes.

    Raises:
        LimitExceeded: The data expands beyond the limits.
    """
    preview = stream.read(min(limits.expansion_floor_bytes // limits.expansion_max, _PREVIEW_BYTES_MAX))
    compressed_bytes, expanded_bytes, is_previewed = 0, 0, False

    def counted() -> Iterator[bytes]:
        nonlocal compressed_bytes
        for piece in pieces_of(stream, preview):
            for start in range(0, len(piece), io.DEFAULT_BUFFER_SIZE):
                compressed_bytes += len(part := piece[start : start + io.DEFAULT_BUFFER_SIZE])
                yield part

    with open_(stream_of(counted())) as text:
        while piece := text.read1(PIECE_BYTES):
            expanded_bytes += len(piece)
            limits.check_expansion(path, max(compressed_bytes, len(preview)), expanded_bytes)
            if not is_previewed and expanded_bytes > _PREVIEW_AFTER_BYTES:
                is_previewed = True
                with suppress(*errors):  # the preview may end in the middle of the data
                    _check_preview(preview, open_, path, limits)
            yield piece


def _check_preview(preview: bytes, open_: Decompressor, path: str, limits: Limits) -> None:
    expanded_bytes = 0
    with open_(io.BytesIO(preview)) as text:
        while piece := text.read1(PIECE_BYTES):
            expanded_bytes += len(piece)
            check_size(path, limits, len(preview), expanded_bytes)


def check_size(path: str, limits: Limits, compressed_bytes: int, expanded_bytes: int) -> None:
    """Raise `LimitExceeded` if data that is known to expand to this size would be refused while it is read."""
    if expanded_bytes > limits.bytes_max:
        raise limits.exceeded("bytes_max", "the file has more bytes").located(path=path)
    limits.check_expansion(path, compressed_bytes, expanded_bytes)
