"""Lists the names in a machine's folders, for both the machine and the simulator."""

from __future__ import annotations

from os import readlink, scandir
from typing import Final, TypeAlias

HOME: Final = ".home"
TEMPORARY: Final = ".tmp"
"""The suffixes that turn the path of a machine's working directory into those of its other folders."""

Tree: TypeAlias = dict[str, tuple[int, int, str]]
"""The mode, real inode number and symbolic link target for each path. Parents precede their contents."""


def scan(root: str) -> Tree:
    """Return everything below `root`, in an order that depends only on the names."""
    tree: Tree = {}
    for entry in sorted(scandir(root), key=lambda each: each.name):
        status = entry.stat(follow_symlinks=False)
        tree[entry.path] = status.st_mode, status.st_ino, readlink(entry) if entry.is_symlink() else ""  # noqa: PTH115  # the exact text
        if entry.is_dir(follow_symlinks=False):
            tree.update(scan(entry.path))
    return tree
