"""Gives each machine an empty standard input."""

from __future__ import annotations

import os
from functools import partial

from ..core.link import LINK


def install() -> None:
    """Call this before descriptors are simulated. The fork server keeps the real input, for the debugger."""
    LINK.at_boot.append(partial(os.dup2, os.open(os.devnull, os.O_RDONLY), 0))
