"""Lists the names in a machine's folders and translates their paths, for both the machine and the simulator."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from os import readlink, scandir
from typing import Final, TypeAlias

HOME: Final = ".home"
TEMPORARY: Final = ".tmp"
"""The suffixes that turn the path of a machine's working directory into those of its other folders."""

IMAGE: Final = ".image"
"""The same for the folder in which a container has the paths outside its working folder; see `image`."""

ROOT_DESCRIPTOR: Final = 895
FIXED_ROOT: Final = f"/proc/self/fd/{ROOT_DESCRIPTOR}"
"""The path by which a container's Python reaches the folder of the run.

The real one differs in each run, and programs put paths into their data, as in an ETag or an error page.
"""

UNLINKED: Final = frozenset({"__pycache__", ".pytest_cache", ".hypothesis", ".git", ".gitignore", ".gitkeep", ".keep"})
"""The names of a project that no container has. They come and go, or only keep an empty folder in Git."""

C_SYNC_TABLE: Final = ".syncs"
"""The suffix that turns the parent of those folders into the file of a table; see `runtime.guards.c_syncs`."""

Tree: TypeAlias = dict[str, tuple[int, int, str]]
"""The mode, real inode number and symbolic link target for each path. Parents precede their contents."""

Tail: TypeAlias = tuple[int, int, int, int, int, bytes]
"""What a sync makes durable of one file: its inode, its time, and the arguments of `Contents.replace`."""


def scan(root: str) -> Tree:
    """Return everything below `root`, in an order that depends only on the names."""
    tree: Tree = {}
    for entry in sorted(scandir(root), key=lambda each: each.name):
        with suppress(FileNotFoundError):  # a thread that C code started may have just removed it
            status = entry.stat(follow_symlinks=False)
            tree[entry.path] = status.st_mode, status.st_ino, readlink(entry) if entry.is_symlink() else ""  # noqa: PTH115  # the exact text
            if entry.is_dir(follow_symlinks=False):
                tree.update(scan(entry.path))
    return tree


def is_below(path: str, folder: str) -> bool:
    """Return whether a path is that of the folder, or of something in it."""
    return f"{path}/".startswith(f"{folder.rstrip('/')}/")


def replace_folder(path: str, replacements: Iterable[tuple[str, str]]) -> str:
    """Return the path with the replacement for the first of these folders that contains it."""
    for folder, replacement in replacements:
        if f"{path}/".startswith(f"{folder}/"):
            return replacement + path.removeprefix(folder)
    return path


def replace_innermost(path: str, replacements: Mapping[str, str]) -> str:
    """Return the path with the replacement for the innermost of these folders that contains it. There may be many."""
    folder = path if replacements else ""
    while folder and folder not in replacements:
        folder = folder.rpartition("/")[0]
    return replacements[folder] + path.removeprefix(folder) if folder else path
