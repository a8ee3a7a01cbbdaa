"""Loads the Rust core. Each of its functions has a slower Python fallback, which is the reference implementation.

The environment variable UPHELD_ENGINE selects the backend: `native` (an error if the core is missing), `pure`, or
`auto` (the default: native if the core is installed).
"""

from __future__ import annotations

import os
from types import ModuleType
from typing import Final, Literal


def _load() -> ModuleType | None:
    wanted = os.environ.get("UPHELD_ENGINE", "auto")
    if wanted not in {"auto", "native", "pure"}:
        raise ValueError(f"UPHELD_ENGINE must be auto, native or pure, got {wanted!r}")
    if wanted == "pure":
        return None
    try:
        from . import _core  # noqa: PLC0415  # the core is optional
    except ImportError:
        if wanted == "native":
            raise
        return None
    return _core


core: Final = _load()
"""The compiled module, or None if the Python fallback is in use."""

ENGINE: Final[Literal["native", "pure"]] = "native" if core is not None else "pure"
"""The active backend."""
