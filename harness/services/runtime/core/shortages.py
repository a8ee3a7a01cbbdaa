"""Ends the command if the real computer lacks disk space or descriptors, since a correct program may then fail.

No such error reaches a program from a call that the runtime makes for it. Other calls of C code are invisible, so the
resources are also checked before each wait, and before each change to a file, which may free them.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from errno import EDQUOT, EMFILE, ENFILE, ENOSPC
from os import close, dup, strerror
from typing import Any, Final, NoReturn, TypeVar

from ....temporary_space import FREE_MIN_BYTES
from .link import LINK

T = TypeVar("T")

SHORTAGES: Final = frozenset({EMFILE, ENFILE, ENOSPC, EDQUOT})
"""The errors that only the real computer causes. A program that saw one would not replay."""


def refuse_shortage(subject: str, code: int) -> NoReturn:
    LINK.before_wait.clear()  # they would meet it again
    advice = "check --memory, `ulimit -a`, the free memory, and the space in /dev/shm or TMPDIR"
    LINK.end("refused", f"{subject} exceeded a limit of this computer ({strerror(code)}); {advice}")


def check_error(code: int | None) -> None:
    """Refuse if the error number of a real call means a shortage."""
    if code in SHORTAGES and LINK.name:
        refuse_shortage("the program", code)


def call_checked(function: Callable[..., T], /, *arguments: Any, **keywords: Any) -> T:
    """Make a real call, and refuse if it meets a shortage."""
    try:
        return function(*arguments, **keywords)
    except OSError as error:
        check_error(error.errno)
        raise


def check_resources() -> None:
    """Refuse if no descriptor is free, or the disk is full. The file for reports is on the same disk as the folders."""
    close(call_checked(dup, LINK.report_descriptor))
    disk = os.fstatvfs(LINK.report_descriptor)  # Windows lacks it, but imports this module
    # A file system without a limit reports a total of 0.
    if (disk.f_blocks and disk.f_bavail * disk.f_frsize < FREE_MIN_BYTES) or (disk.f_files and not disk.f_favail):
        check_error(ENOSPC)
