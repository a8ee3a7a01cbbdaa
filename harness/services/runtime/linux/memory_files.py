"""Creates files that exist only in memory.

`os.memfd_create` is missing from a Python that was built for an old libc, such as that of conda-forge.
"""

from __future__ import annotations

import ctypes
from typing import Final

from ..network.descriptors import os_error

MFD_CLOEXEC: Final = 1

_libc: Final = ctypes.CDLL(None, use_errno=True)


def create_memory_file(name: str) -> int:
    """Return the descriptor of a new, empty file. The name is only a label in /proc."""
    descriptor: int = _libc.memfd_create(name.encode(), MFD_CLOEXEC)
    if descriptor < 0:
        raise os_error(ctypes.get_errno())
    return descriptor
