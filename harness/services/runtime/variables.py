"""Reports the variables that a program sets, as from a `.env` file, so that its secrets are masked."""

from __future__ import annotations

import os

from .audit import on_event
from .link import LINK


def _report(name: bytes, value: bytes) -> None:
    if LINK.name:
        LINK.emit("variable", os.fsdecode(name), os.fsdecode(value))


def install() -> None:
    on_event("os.putenv", _report)
