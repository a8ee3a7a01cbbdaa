"""Reports the variables that a program sets or reads from a `.env` file, so that its secrets are masked."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import Final

from .....histories.env_files import ENV_FILE, parse_env_file
from ..core import originals
from ..core.audit import on_event
from ..core.link import LINK

ENV_FILE_MAX_BYTES: Final = 1 << 20


def report_env_file(path: str, descriptor: int) -> None:
    """Report the variables in an open file if it is a `.env` file. Many libraries read one without setting them."""
    if not ENV_FILE.search(path):
        return
    with suppress(OSError):  # it may be open only for writing
        for name, value in parse_env_file(os.fsdecode(originals.pread(descriptor, ENV_FILE_MAX_BYTES, 0))):
            _report(name, value)


def _report(name: str | bytes, value: str | bytes) -> None:
    if LINK.name:
        LINK.emit("variable", os.fsdecode(name), os.fsdecode(value))


def install() -> None:
    on_event("os.putenv", _report)
