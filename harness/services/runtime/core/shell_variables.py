"""Keeps the variables of the user's shell from the containers of a project, and from the libraries that they share."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from ....commands.console_scripts import LOCAL_PATH

OWN_VARIABLES: Final = frozenset(
    {"HOME", "PWD", "TMPDIR", "TZ", "PYTHONUTF8", "PYTHONHASHSEED", "OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS"}
)
"""The variables that the simulator sets for every machine."""

_hidden: Final[dict[str, str]] = {}

SHARED_READS: Final[dict[str, str | None]] = {}
"""What the imports of the fork server have got for each variable that they have read."""


def hide_shell() -> None:
    """Leave this process with the variables that every container has."""
    _hidden.update({name: os.environ.pop(name) for name in list(os.environ) if name not in OWN_VARIABLES})
    os.environ["PATH"] = LOCAL_PATH


def restore_shell() -> None:
    """Give the shell's variables to a machine that runs the user's test."""
    os.environ.update(_hidden)


@contextmanager
def noting_reads() -> Iterator[None]:
    """Add the variables that the block reads to `SHARED_READS`."""
    environ: Any = type(os.environ)
    get_variable = environ.__getitem__

    def read(self: Any, key: Any) -> Any:
        SHARED_READS[os.fsdecode(key)] = None
        value = get_variable(self, key)
        SHARED_READS[os.fsdecode(key)] = os.fsdecode(value)
        return value

    environ.__getitem__ = read
    try:
        yield
    finally:
        environ.__getitem__ = get_variable
