"""Sends descriptors 1 and 2 to the machine's output file.

The file is used with and without a full trace, so that the program cannot tell the difference.
"""

from __future__ import annotations

from os import O_APPEND, O_CREAT, O_WRONLY, close, devnull, dup2

from ...machine import OUTPUT_SUFFIX
from ..core.link import LINK
from ..core.paths import own_root, real_open


def _redirect(path: str) -> None:
    descriptor = real_open(path, O_WRONLY | O_CREAT | O_APPEND, 0o600)
    dup2(descriptor, 1)
    dup2(descriptor, 2)
    close(descriptor)


def install() -> None:
    _redirect(devnull)
    LINK.at_boot.insert(0, lambda: _redirect(own_root() + OUTPUT_SUFFIX))
