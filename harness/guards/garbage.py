"""No garbage is collected during a run: when that happens, and what is called then, depends on what ran before."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def collector_paused() -> Iterator[None]:
    """Inside of the block no garbage is looked for. What hears of a collection could run at any place, a scheduler's own too."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()
