"""Imports modules from a node's own folders, where a container has links to the project.

Launchers such as Flask put the working folder first on `sys.path`. With the usual finder, every library would then
count as using the machine's files, and the fork server could share none of them.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from functools import partial
from importlib.machinery import ModuleSpec, SourceFileLoader
from typing import Any

from ..core import originals
from ..core.patching import patch
from ..core.paths import IMAGE_PLACES, find_own_place, is_own, resolve, with_fixed_root


class _Finder:
    """The finder for one entry of a search path."""

    def __init__(self, folder: str) -> None:
        self.path = folder

    def find_spec(self, name: str, target: Any = None) -> ModuleSpec | None:
        stem = name.rpartition(".")[2]
        if not any(each.partition(".")[0] == stem for each in self._list_names()):
            return None
        spec = sys.path_hooks[-1](self.path).find_spec(name, target)
        if spec and isinstance(spec.loader, SourceFileLoader):
            # Lines are reported in the project's file. `__file__` stays, so that paths from it lead to the volumes.
            spec.loader = SourceFileLoader(name, resolve(spec.loader.path))
        return spec

    def iter_modules(self, prefix: str = "") -> Any:
        """Serve `pkgutil`, with which programs discover their plugins."""
        from pkgutil import iter_importer_modules  # type: ignore[attr-defined]  # noqa: PLC0415  # rarely needed

        if not self._list_names():  # Django asks each application for a folder that few have
            return ()
        return iter_importer_modules(sys.path_hooks[-1](self.path), prefix)

    def _list_names(self) -> list[str]:
        try:
            return originals.listdir(self.path)
        except OSError:
            return []


def _find_finder(entry: str) -> _Finder:
    folder = os.path.abspath(entry)
    if not is_own(folder) or folder.endswith((".zip", ".egg", ".whl")):
        raise ImportError("not a folder of this machine")
    return _Finder(folder)


def _realpath(original: Callable[..., Any], path: Any, **options: Any) -> Any:
    """Stay on the node, since the image has no links. `Path(__file__).resolve()` then leads to the volumes too."""
    real = original(path, **options)
    if not isinstance(real, str) or not is_own(os.path.abspath(path)):
        return real
    return with_fixed_root(find_own_place(real) or real)


def install() -> None:
    sys.path_hooks.insert(0, _find_finder)
    if IMAGE_PLACES:
        patch(os.path, realpath=partial(_realpath, os.path.realpath))
