"""The documented names of `public.toml`."""

from __future__ import annotations

import tomllib
from importlib import import_module
from pathlib import Path
from typing import Any, Final

TABLES: Final = tomllib.loads(Path(__file__).with_name("public.toml").read_text(encoding="utf-8"))

DOCUMENTED: Final = [f"{module}.{name}" for module, names in TABLES["documented"].items() for name in names]


def resolve(name: str) -> Any:
    """Return the object with this public name."""
    module, _, member = name.rpartition(".")
    return getattr(import_module(module), member)
