"""What keeps a short command short: most of its time is that of imports."""

from __future__ import annotations

import gc
import os
import sys
from typing import Final

_OBJECTS: Final = 200_000
"""More than all imports make."""


def start_quickly() -> None:
    """Collect garbage seldom, and let numpy start no threads for linear algebra: they spin, one to each core.

    This is for commands that run no code of others. A process that has numpy already is somebody else's, and is left alone.
    """
    if "numpy" not in sys.modules:
        gc.set_threshold(_OBJECTS)
        os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
