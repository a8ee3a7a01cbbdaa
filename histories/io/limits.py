"""The limits on input, and their names on the command line."""

from __future__ import annotations

import sys
from typing import Final

import msgspec

from ..errors import LimitExceeded, UsageError
from ..values import DEPTH_CEILING, DEPTH_MAX

FIELDS_BY_NAME: Final = {
    "bytes": "bytes_max",
    "line": "line_bytes_max",
    "events": "events_max",
    "depth": "depth_max",
    "expansion": "expansion_max",
    "expansion-floor": "expansion_floor_bytes",
}
"""The field of `Limits` for each name that `--limit` accepts."""

_NAMES_BY_FIELD: Final = {field: name for name, field in FIELDS_BY_NAME.items()}
_FRAMES_PER_LEVEL: Final = 6
"""The most Python frames that a recursive function over values uses for one level of nesting."""
_CALLER_FRAMES: Final = 400


class Limits(msgspec.Struct, frozen=True, kw_only=True):
    """Limits that keep a file from exhausting memory. Sizes refer to the decompressed text.

    Attributes:
        line_bytes_max: The maximum size of a line, and of an event or table cell that spans lines.
        bytes_max: The maximum size of the file.
        events_max: The maximum number of events.
        depth_max: The maximum nesting depth of a value. A depth above the default raises Python's recursion limit for
            the rest of the process, because values are compared and printed recursively.
        expansion_max: The maximum ratio of decompressed to compressed size.
        expansion_floor_bytes: The size up to which a compressed file may expand by any ratio.

    Raises:
        UsageError: `depth_max` is more than the interpreter's stack can hold.
    """

    line_bytes_max: int = 16 * 2**20
    bytes_max: int = 8 * 2**30
    events_max: int = 100_000_000
    depth_max: int = DEPTH_MAX
    expansion_max: int = 200
    expansion_floor_bytes: int = 128 * 2**20

    def __post_init__(self) -> None:
        if self.depth_max > DEPTH_CEILING:
            raise UsageError(
                f"the depth limit can be at most {DEPTH_CEILING}, got {self.depth_max}; flatten deeper values"
            )
        if self.depth_max > DEPTH_MAX:
            sys.setrecursionlimit(max(sys.getrecursionlimit(), _CALLER_FRAMES + _FRAMES_PER_LEVEL * self.depth_max))

    def exceeded(self, field: str, what: str, *, line: int | None = None) -> LimitExceeded:
        """Return the error for input that exceeds the limit in `field`."""
        return LimitExceeded(
            f"{what} than {getattr(self, field):,}",
            line=line,
            hint=f"If this is intended, raise the limit with --limit {_NAMES_BY_FIELD[field]}=N",
        )

    def check_expansion(self, path: str, compressed_bytes: int, expanded_bytes: int) -> None:
        """Raise `LimitExceeded` if this much compressed data may not expand to this size."""
        if expanded_bytes > max(self.expansion_floor_bytes, self.expansion_max * compressed_bytes):
            raise LimitExceeded(
                f"the compressed data expands to more than {self.expansion_floor_bytes:,} bytes and more than "
                f"{self.expansion_max:,} times its size",
                path=path,
                hint="If this is intended, decompress the file first, or raise the limit with --limit expansion=N",
            )


DEFAULT_LIMITS: Final = Limits()
