"""The hash seed that the user pinned, for code whose behavior depends on the order of a set of strings."""

from __future__ import annotations

import os
from typing import Final

_AT_STARTUP: Final = os.environ.get("PYTHONHASHSEED", "")

PINNED: Final = _AT_STARTUP if _AT_STARTUP.isdecimal() else None
"""The number in PYTHONHASHSEED, or None. It is read once, because Dask sets the variable when it starts a cluster.

A worker always has a fixed hash seed, so only the parent process knows whether the user chose it.
"""
