"""Finds the process that started this one."""

from __future__ import annotations

import os
import sys
from functools import cache

lazy import psutil


def parent_pid() -> int:
    """Return the ID of the parent process, cheaply enough to be called for every run."""
    return _first_parent_pid() if sys.platform == "win32" else os.getppid()


@cache
def _first_parent_pid() -> int:
    """Return the parent's ID, which never changes on Windows. There, `os.getppid` takes a snapshot on every call."""
    return psutil.Process().ppid()
