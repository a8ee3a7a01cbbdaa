"""Loads and names the user's code: specifications, drivers, label functions and the classes of values."""

from __future__ import annotations

import importlib.util
import sys
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

from ...histories.errors import UsageError, no_such
from ..guards.user_code import blaming
from ..modules import display_path, import_origin, is_module, origin_of_file

__all__ = ["load_driver", "load_member", "load_module", "name_of"]


def load_module(name: str, folder: Path) -> ModuleType:
    """Import a module, or a file relative to `folder`.

    A file yields the same module as a plain `import` of it, so a driver that imports the specification sees the same
    classes as those of the arguments.

    Raises:
        UsageError: It does not exist, or raises an exception.
    """
    origin = origin_of_file(name, folder) or name
    if not is_module(origin):
        raise UsageError(f"{name}: no such Python file or module")
    stem = Path(origin).stem
    if _is_file(getattr(sys.modules.get(stem), "__file__", None), origin):
        return sys.modules[stem]
    with blaming(f"importing {display_path(origin)}"):
        module = import_origin(origin)
    is_free = origin.endswith(".py") and stem.isidentifier() and stem not in sys.modules
    if is_free and _is_file(getattr(importlib.util.find_spec(stem), "origin", None), origin):
        sys.modules[stem] = module
    return module


def _is_file(file: str | None, origin: str) -> bool:
    return file is not None and str(Path(file).resolve()) == origin


def load_member(source: str, folder: Path, default: str = "") -> Any:
    """Return what `file.py:Name` or `module:Name` names. `default` is the name if there is no colon."""
    origin, name = source.rsplit(":", 1) if ":" in source else (source, default)
    found: Any = load_module(origin, folder)
    for part in name.split("."):
        if not hasattr(found, part):
            defined = [key for key, each in vars(found).items() if getattr(each, "__module__", "") == found.__name__]
            raise no_such("member", part, defined, of=display_path(origin))
        found = getattr(found, part)
    return found


def load_driver(source: str, folder: Path) -> tuple[Callable[..., Any], str]:
    """Return the driver that `FILE[:Name]` names, and its full name.

    Without a name it is `Driver`, or else the only class in the file that has a method `state`.
    """
    if ":" not in source:
        module = load_module(source, folder)
        own = {name: each for name, each in vars(module).items() if getattr(each, "__module__", "") == module.__name__}
        names = [name for name, each in own.items() if isinstance(each, type) and hasattr(each, "state")]
        if not hasattr(module, "Driver") and len(names) != 1:
            found = (
                f"several classes with a method `state`: {', '.join(names)}"
                if names
                else "no class with a method `state`"
            )
            raise UsageError(f"{source} has {found}; name the driver, as in {source}:{names[0] if names else 'Name'}")
        source += ":Driver" if hasattr(module, "Driver") else f":{names[0]}"
    origin, _, name = source.rpartition(":")
    return load_member(source, folder), f"{origin_of_file(origin, folder) or origin}:{name}"


def name_of(value: Any) -> str:
    """Return the `file.py:Name` or `module:Name` by which another process finds a class or function, or ""."""
    module, name = sys.modules.get(getattr(value, "__module__", "")), getattr(value, "__qualname__", "")
    found: Any = module
    for part in name.split("."):
        found = getattr(found, part, None)
    if module is None or found is not value:
        return ""
    if module.__package__ and module.__name__ != "__main__":
        return f"{module.__name__}:{name}"
    file = getattr(module, "__file__", None) or ""
    return f"{Path(file).resolve()}:{name}" if file.endswith(".py") else ""
