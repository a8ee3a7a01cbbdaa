"""Memory sizes as users write them."""

from __future__ import annotations

import re
from typing import Final

from .errors import UsageError

_SIZES: Final = {"M": 1 << 20, "G": 1 << 30, "T": 1 << 40}


def parse_size(text: str, option: str) -> int:
    """Parse a memory size such as `800M` or `4G` into bytes, or raise `UsageError`."""
    match = re.fullmatch(r"([1-9]\d*)([MGT])", text)
    if match is None:
        raise UsageError(f"{option}: {text!r} is not a memory size; use a value such as 800M or 4G")
    return int(match[1]) * _SIZES[match[2]]
