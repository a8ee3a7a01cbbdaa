"""Reads the `#!` line of a script as Linux does, for both the machine and the simulator."""

from __future__ import annotations

import os
import re
from typing import Final

HEADER_BYTES: Final = 256
"""How much of a file Linux reads to decide how to run it."""

SCRIPTS_MAX: Final = 5
"""The length of the longest chain of scripts in which each is the interpreter of the one before."""

LINE: Final = re.compile(rb"#![ \t]*([^ \t\n\0]+)[ \t]*([^\n\0]*)")


def parse_shebang(header: bytes) -> list[str]:
    """Return the interpreter and its argument, if it has one. Return no words if the file is not a script."""
    match = LINE.match(header)
    if not match:
        return []
    interpreter = match[1]
    argument = match[2].rstrip(b" \t")
    return [os.fsdecode(word) for word in (interpreter, argument) if word]
