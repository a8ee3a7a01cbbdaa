"""Decides which paths are temporary, so that calls with drawn arguments may change them."""

from __future__ import annotations

import os
import re
import sys
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

PROJECT_MARKERS: Final = (".git", ".hg", "pyproject.toml", "setup.py")
GENERATED_NAME: Final = re.compile(r"tmp[a-z0-9_]{8}(\..*)?|pytest-of-.+")
"""The names that `tempfile` and pytest use by default."""


class TemporaryPaths:
    """Everything inside `tempfile.gettempdir()`, except for the user's project, which may be there too.

    The project consists of the working directory unless it is empty, the folders of imported modules, and the checkouts
    that contain those. If it is the temporary folder itself, only what `tempfile` and pytest create there is temporary.
    """

    def __init__(self) -> None:
        self._root = Path(tempfile.gettempdir()).resolve()
        folders = {each for each in _folders_in_use() if each.is_relative_to(self._root)}
        parents = {parent for each in folders for parent in each.parents if self._root in parent.parents}
        checkouts = {each for each in parents if any((each / name).exists() for name in PROJECT_MARKERS)}
        self._is_root_in_use = self._root in folders
        self._projects = (folders | checkouts) - {self._root}
        self._generated: set[str] = set()

    def note_generated(self, path: Path) -> None:
        """Note that `tempfile` is about to create `path`."""
        if self._is_root_in_use and path.parent == self._root:
            self._generated.add(path.name)

    def __contains__(self, path: Path) -> bool:
        if self._root not in path.parents:
            return False
        if any(path.is_relative_to(each) or each.is_relative_to(path) for each in self._projects):
            return False
        name = path.relative_to(self._root).parts[0]
        return not self._is_root_in_use or name in self._generated or bool(GENERATED_NAME.fullmatch(name))


def _folders_in_use() -> Iterator[Path]:
    with suppress(OSError):  # the working directory may have been removed
        if any(Path.cwd().iterdir()):
            yield Path.cwd()
    folders = set()
    for module in list(sys.modules.values()):
        with suppress(AttributeError, TypeError):  # ordinary attribute access would load a lazy module
            folders.add(os.path.dirname(object.__getattribute__(module, "__file__")))  # noqa: PTH120  # faster
    yield from (Path(each).resolve() for each in folders if each)
