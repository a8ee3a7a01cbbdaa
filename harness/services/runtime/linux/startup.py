"""Prepares the machine to answer the system calls of a server."""

from __future__ import annotations

import os
from pathlib import Path

from ..disk.syncs import JOURNAL
from . import absent, controls, legacy, locks, memory_maps, messages, names, polling, socket_options, status, timers  # noqa: F401  # they register their system calls
from .descriptors import add, open_output
from .files import DiskFile
from .paths import mount
from .process import PROCESS, Runtime


def start(here: Path, runtime: Runtime) -> None:
    """Set up the server's folders and standard streams, and wait for its first request."""
    PROCESS.runtime = runtime
    JOURNAL.sees_all_writes = True
    mount(here)
    add(DiskFile(os.open(os.devnull, os.O_RDONLY)))
    open_output()
    open_output()
    PROCESS.start()
