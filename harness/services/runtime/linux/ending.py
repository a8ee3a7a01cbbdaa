"""Ends a machine whose server has ended."""

from __future__ import annotations

from typing import NoReturn

from ..errors import MESSAGE_MAX, scrub
from ..link import LINK


def shorten(message: str) -> str:
    return scrub(message)[:MESSAGE_MAX]


def crash(kind: str, message: str, location: str) -> NoReturn:
    LINK.emit("close_all")
    LINK.end("crashed", kind, shorten(message), location)
