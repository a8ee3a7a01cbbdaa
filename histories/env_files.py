"""Reads the variables in a `.env` file."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

ENV_FILE: Final = re.compile(r"(?:^|/)\.env\.[\w.]+$|\.env$")
"""It matches the path of such a file, as in `.env`, `.env.local` and `shop.env`."""

_ASSIGNMENT: Final = re.compile(r"""(?am)^[ \t]*(?:export )?(\w+)[ \t]*=[ \t]*(?:"([^"]*)"|'([^']*)'|(.*))""")


def parse_env_file(text: str) -> Iterator[tuple[str, str]]:
    """Yield the name and value of each assignment."""
    for name, double, single, bare in _ASSIGNMENT.findall(text):
        yield name, double or single or re.split(r"[ \t]#", bare)[0].rstrip()
