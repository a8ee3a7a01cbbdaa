"""Start-up tuning for short commands, which spend most of their time on imports."""

from __future__ import annotations

import gc
import os
import sys
from typing import Final

_GC_THRESHOLD: Final = 200_000
"""A garbage collection threshold above the number of objects that all imports allocate."""


def start_quickly() -> None:
    """Make garbage collection rare, and stop numpy from starting a busy-waiting BLAS thread per core.

    Use this only in commands that run no user code. If numpy is already imported, upheld is embedded in another program
    and nothing is changed.
    """
    if "numpy" not in sys.modules:
        gc.set_threshold(_GC_THRESHOLD)
        os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
