"""Finds the driver class in a user's file."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

from ....histories.errors import UsageError
from ....usercode.loading import definitions_of, load_module, load_object, resolve_origin, split_source


def load_driver(source: str, folder: Path) -> tuple[Callable[..., Any], str]:
    """Return the driver that `FILE[:Name]` names, and its full name.

    Without a name it is `Driver`, or else the only class in the file that has a method `state`.
    """
    origin, name = split_source(source)
    if not name:
        module = load_module(origin, folder)
        own = definitions_of(module)
        names = [name for name, each in own.items() if isinstance(each, type) and hasattr(each, "state")]
        if not hasattr(module, "Driver") and len(names) != 1:
            found = (
                f"several classes with a method `state`: {', '.join(names)}"
                if names
                else "no class with a method `state`"
            )
            raise UsageError(f"{source} has {found}; name the driver, as in {source}:{names[0] if names else 'Name'}")
        name = "Driver" if hasattr(module, "Driver") else names[0]
    source = f"{resolve_origin(origin, folder)}:{name}"
    return load_object(source), source
