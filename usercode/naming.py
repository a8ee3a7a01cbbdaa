"""Finds the source (`file.py:Name` or `module:Name`) from which another process can load an object."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from functools import reduce
from pathlib import Path
from types import FunctionType, MethodType, ModuleType
from typing import Any, get_origin

from .loading import load_object, split_source
from .local_functions import LOCALS, find_local_code
from .ownership import is_user_module, owner


def source_of(target: Any) -> str:
    """Return a location from which another process, in any folder, can import an object or a named source.

    Return "" if there is none, as for a local class or a closure.
    """
    if target is None:
        return ""
    if isinstance(target, str):
        origin, name = split_source(target)
        if not (origin and name):
            return target
        if origin.endswith(".py"):
            return f"{Path(origin).resolve()}:{name}"
        load_object(target)
        return _location(sys.modules[origin], name)
    if isinstance(target, MethodType) and (instance := source_of(target.__self__)):
        return f"{instance}.{target.__name__}"
    locations = (_location(*each) for each in _names_of(get_origin(target) or target))
    return next(filter(None, locations), "") or _local_source(target)


def _local_source(target: Any) -> str:
    """Locate a local function that can be rebuilt from its code alone, such as `lambda: Cache(2)` in a test."""
    if not isinstance(target, FunctionType) or target.__defaults__ or target.__kwdefaults__ or vars(target):
        return ""
    module, name = sys.modules.get(target.__module__), target.__qualname__
    is_found = find_local_code(_look_up(module, name.partition(LOCALS)[0]), name) is target.__code__
    return _location(module, name) if module and is_found and LOCALS in name else ""


def _look_up(module: object, name: str) -> Any:
    return reduce(lambda found, part: getattr(found, part, None), name.split("."), module)


def _names_of(target: Any) -> Iterator[tuple[ModuleType, str]]:
    """Yield the modules and names that refer to `target`. A wrapper's own name may be that of the function it wraps."""
    home, name = str(getattr(target, "__module__", "")), str(getattr(target, "__qualname__", ""))
    if home in sys.modules and _look_up(sys.modules[home], name) is target:
        yield sys.modules[home], name
    # A module moves to the end of `sys.modules` when its import ends, so it comes before those that import from it.
    # The main script comes last, also under the name that `multiprocessing` gives it.
    for each in sorted([home, *sys.modules], key=lambda each: each in {"__main__", "__mp_main__"}):
        if issubclass(type(module := sys.modules.get(each)), ModuleType):
            names = [name for name, value in list(vars(module).items()) if value is target and name.isidentifier()]
            if names and (each == home or is_user_module(each)):
                yield sys.modules[each], names[0]


def _location(module: ModuleType, name: str) -> str:
    file, origin = getattr(module, "__file__", None), getattr(module.__spec__, "name", module.__name__)
    if origin == "__main__" and not (file or "").endswith(".py"):  # defined interactively
        return ""
    is_package = "." in origin or (hasattr(module, "__path__") and not origin.startswith("__init__"))
    is_importable = is_package and all(map(str.isidentifier, origin.split(".")))
    if file is None or is_importable or owner(file) != "user" or not file.endswith(".py"):
        return f"{origin}:{name}"
    return f"{Path(file).resolve()}:{name}"
