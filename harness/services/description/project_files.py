"""Tells the files of a compose project from those that tools generate in its folders."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Final

SKIPPED_FOLDERS: Final = frozenset({"__pycache__", "node_modules", ".git"})
GENERATED_FOLDER_MARKS: Final = frozenset({"pyvenv.cfg", "CACHEDIR.TAG", "plan.json", "world.json"})
"""The files by which a virtual environment, a cache and a saved run are recognized."""


def list_project_files(source: str, here: Path) -> Iterator[Path]:
    """Yield the files at a path, without those that tools generate."""
    if os.path.isfile(source):  # noqa: PTH113  # also if its folder is unreadable
        yield Path(source)
    for folder, folders, names in os.walk(source):
        if GENERATED_FOLDER_MARKS.intersection(names) and folder != source:
            folders.clear()
            continue
        # Editors and test runners keep their state in hidden folders beside the test and above it.
        hidden = [each for each in folders if each.startswith(".") and here.is_relative_to(folder)]
        folders[:] = set(folders).difference(SKIPPED_FOLDERS, hidden)
        yield from filter(os.path.isfile, (Path(folder, name) for name in names))
