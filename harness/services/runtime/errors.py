"""Locates and reports exceptions, and calls that cannot be simulated."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Iterable
from pathlib import Path
from traceback import walk_stack, walk_tb
from types import FrameType
from typing import Final, NoReturn

from .imports import is_library_file, is_standard
from .link import LINK

ADDRESS: Final = re.compile(r"\b0x[0-9a-f]{9,}\b")
MESSAGE_MAX: Final = 300


def scrub(text: str) -> str:
    """Remove what differs between two runs of a plan: memory addresses, and the real path of the machine's folder."""
    text = ADDRESS.sub("0x...", text.encode(errors="backslashreplace").decode())
    return text.replace(LINK.folder, f"/{LINK.name}") if LINK.folder else text


def message_of(error: BaseException) -> str:
    try:
        return scrub(str(error))[:MESSAGE_MAX]
    except Exception:  # noqa: BLE001  # it is the user's class
        return ""


def _locations(frames: Iterable[tuple[FrameType, int]]) -> list[str]:
    named = ((str(frame.f_globals.get("__name__")), frame.f_code.co_filename, line) for frame, line in frames)
    return locate((file, line) for module, file, line in named if not is_standard(module))


def locate(lines: Iterable[tuple[str, int | str]]) -> list[str]:
    """Return the user's first line in a stack, followed by a library's line if that comes before it."""
    library: list[str] = []
    for file, line in lines:
        if file.startswith("<"):
            continue
        if not is_library_file(file):
            return [f"{Path(file).name}:{line}", *library]
        library = library or [f"{'/'.join(Path(file).parts[-2:])}:{line}"]
    return library or ["the standard library"]


def caller_location() -> str:
    return _locations(walk_stack(sys._getframe()))[0]


def refusing(call: str, advice: str) -> Callable[..., NoReturn]:
    """Return a function that refuses, whatever its arguments."""
    return lambda *_, **__: refuse(call, advice)


def refuse(call: str, advice: str, frame: FrameType | None = None) -> NoReturn:
    """End the command with a usage error that names the call and the line of `frame`, or of the caller."""
    LINK.end("refused", format_refusal(call, advice, walk_stack(frame or sys._getframe())))


def format_refusal(call: str, advice: str, frames: Iterable[tuple[FrameType, int]]) -> str:
    return scrub(f"{', through '.join(_locations(frames))}: {call} cannot be simulated; {advice}")


def describe(error: BaseException) -> tuple[str, str, str]:
    """Return the type, message and location of an exception."""
    return type(error).__name__, message_of(error), _locations(reversed([*walk_tb(error.__traceback__)]))[0]


def report(error: BaseException, occasion: str) -> None:
    """Record an unhandled exception that the process survives."""
    LINK.on_exception(error)
    LINK.emit("raised", *describe(error), occasion)


def crash(error: BaseException, occasion: str) -> NoReturn:
    """End the process because of an exception. An I/O error or one of the user's own classes is an ordinary crash."""
    if not isinstance(error, SystemExit):
        sys.__excepthook__(type(error), error, error.__traceback__)
    LINK.on_exception(error)
    is_pythons = isinstance(error, Exception) and is_standard(type(error).__module__)
    LINK.end("crashed", *describe(error), occasion, is_pythons and not isinstance(error, OSError | EOFError))
