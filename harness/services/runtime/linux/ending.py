"""Ends a machine whose server has ended."""

from __future__ import annotations

from signal import Signals
from typing import NoReturn

from ..core.errors import MESSAGE_MAX, scrub
from ..core.link import LINK


def name_signal(number: int) -> str:
    return next((each.name for each in Signals if each == number), f"signal {number}")


def shorten(message: str) -> str:
    return scrub(message)[:MESSAGE_MAX]


def crash(kind: str, message: str, location: str) -> NoReturn:
    LINK.emit("close_all")
    LINK.end("crashed", kind, shorten(message), location)
