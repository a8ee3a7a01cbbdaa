"""Finds the location from which a saved plan can import a class or function."""

from __future__ import annotations

import sys
import sysconfig
from pathlib import Path
from typing import Any, Final

from ..modules import load_object

LIBRARIES: Final = tuple(sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib"))


def source_of(target: Any) -> str:
    """Return a location from which another process, in any folder, can import a class, function or named source.

    Return "" if there is none, as for a definition that is local to a function.
    """
    if isinstance(target, str):
        origin, _, name = target.rpartition(":")
        if not origin or origin.endswith(".py"):
            return f"{Path(origin).resolve()}:{name}" if origin else name
        load_object(target)
        module = sys.modules.get(origin)
    else:
        name, module = (
            getattr(target, "__qualname__", "<none>"),
            sys.modules.get(getattr(target, "__module__", None) or ""),
        )
    if module is None or "<" in name:
        return ""
    file = getattr(module, "__file__", None)
    if file is None and module.__name__ == "__main__":  # defined interactively
        return ""
    if file is None or "." in module.__name__ or file.startswith(LIBRARIES):
        return f"{module.__name__}:{name}"
    return f"{Path(file).resolve()}:{name}"
