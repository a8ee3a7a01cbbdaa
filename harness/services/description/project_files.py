"""Tells the files of a compose project from those that tools generate in its folders."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

SKIPPED_FOLDERS: Final = frozenset({"__pycache__", "node_modules", ".git"})
TOOL_MARKS: Final = frozenset({"pyvenv.cfg", "CACHEDIR.TAG"})
"""The files by which a virtual environment and a cache are recognized."""

RUN_MARKS: Final = {"plan.json": b'{"upheld":', "world.json": b'{"world":'}
"""The files of a saved run, with their starts. A project may have others of those names."""


def _is_saved_run(folder: str, names: list[str]) -> bool:
    for name in RUN_MARKS.keys() & names:
        with suppress(OSError), Path(folder, name).open("rb") as file:
            if file.readline(len(RUN_MARKS[name])) == RUN_MARKS[name]:
                return True
    return any(name.startswith(".plan.json.") for name in names)  # it is being written


def find_stores(source: str) -> set[str]:
    """Return the folders below a path that hold saved runs and nothing else, as `<store>/<system>/<run>`."""
    candidates = set()
    for folder, folders, names in os.walk(source):
        folders[:] = set(folders).difference(SKIPPED_FOLDERS) if TOOL_MARKS.isdisjoint(names) else []
        if _is_saved_run(folder, names):
            candidates.add(Path(folder).parent.parent)
    stores = (each for each in candidates if Path(source) in each.parents)
    return {str(each) for each in stores if all(file.name[0] == "." for file in list_project_files(str(each), each))}


def list_project_files(source: str, here: Path) -> Iterator[Path]:
    """Yield the files at a path, without those that tools generate."""
    if os.path.isfile(source):  # noqa: PTH113  # also if its folder is unreadable
        yield Path(source)
    for folder, folders, names in os.walk(source):
        if folder != source and (TOOL_MARKS.intersection(names) or _is_saved_run(folder, names)):
            folders.clear()
            continue
        # Editors and test runners keep their state in hidden folders beside the test and above it.
        hidden = [each for each in folders if each.startswith(".") and here.is_relative_to(folder)]
        folders[:] = set(folders).difference(SKIPPED_FOLDERS, hidden)
        yield from filter(os.path.isfile, (Path(folder, name) for name in names))
