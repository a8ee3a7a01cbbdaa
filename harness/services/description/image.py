"""Where a node keeps the files that its container would have.

The node's folder stands for the working folder or the mount that contains it, and a folder beside it for the rest of
the image. Both hold links to the project's files, and a real folder for each volume. A link becomes a copy when the
node changes it.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator, Mapping
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ..disks.tree import IMAGE, UNLINKED, is_below, replace_folder
from .project_files import find_stores

if TYPE_CHECKING:
    from ...commands.containers import Container

SYSTEM_FOLDER: Final = re.compile(r"(/usr(/local)?)?(/(s?bin|lib(64)?|etc|share))?/?")
"""The local programs need these folders, so the project's files are added to them one by one."""

WHOLE_PATH: Final = re.compile(r"(^|[=,:]|\bsqlite[\w+]*:///|\b(?:file|unix)://)(/[^/\s=,:?][^\s=,:?]*)")
"""Matches what precedes an absolute path, and the path: alone, after an option, in a list or in the URL of a file."""


class Image:
    """The files of one container. `entries` may be given if another process has listed them."""

    def __init__(self, container: Container, entries: Mapping[str, str] | None = None) -> None:
        self._container = container
        if entries is not None:
            self.entries = dict(entries)
        self.workdir = posixpath.normpath(container.workdir or "/")
        present = [each for each in container.mounts if not each.source or container.locate(each.target)]
        self._targets = {self.workdir, *(posixpath.normpath(each.target) for each in present)}
        around = (each for each in self._targets if is_below(self.workdir, each) and not SYSTEM_FOLDER.fullmatch(each))
        self._top = min(around, key=len, default=self.workdir)

    @cached_property
    def entries(self) -> dict[str, str]:
        """The project's file or folder at each path, or "" for a folder of the node. Parents precede their contents."""
        return dict(self._list("/"))

    def absolute(self, path: str) -> str:
        return posixpath.normpath(posixpath.join(self.workdir, path))

    def locate(self, path: str) -> str | None:
        """Return the project's file or folder at a path, which may be relative to the working folder, or None."""
        return self._container.locate(self.absolute(path))

    def path_of(self, real: str) -> str:
        """Return the path that a file of the project has in the image, or its real path if it has none."""
        return replace_folder(real, [(source, path) for path, source in self.entries.items() if source])

    def find_folders(self, path: str) -> list[str]:
        """Return the folders of the project that contribute to a path, the latest mount first."""
        mounts = [each for each in self._container.mounts if each.source and is_below(path, each.target)]
        sources = [os.path.normpath(f"{each.source}/{posixpath.relpath(path, each.target)}") for each in mounts]
        return list(dict.fromkeys(filter(os.path.isdir, reversed(sources))))

    def place(self, path: str, folder: str) -> str:
        """Return where the node with this folder has an absolute path of the image."""
        if is_below(path, self._top):
            return (folder + path.removeprefix(self._top.rstrip("/"))).rstrip("/")
        return (folder + IMAGE + path).rstrip("/")

    def list_places(self, folder: str) -> dict[str, str]:
        """Return the places of the working folder and of the entries that `covers` accepts."""
        return {path: self.place(path, folder) for path in self.entries if path == self.workdir or self.covers(path)}

    def list_mounts(self, folder: str) -> list[tuple[str, str, bool]]:
        """Return for each mount, the innermost first, its place, any bound source, and whether it is shared."""
        mounts = sorted(self._container.mounts, key=lambda mount: len(mount.target))
        mounts.reverse()  # of two at one path, the later one counts
        return [
            (self.place(each.target, folder), each.source if each.is_bound else "", each.is_shared) for each in mounts
        ]

    def covers(self, path: str) -> bool:
        """Return whether a path is in the working folder or a mount. Others belong to the computer."""
        return any(is_below(path, each) for each in self._mounted)

    def find_paths(self, text: str) -> list[str]:
        """Return the paths in an argument or variable that `rewrite` replaces."""
        return [path for _, path in WHOLE_PATH.findall(text) if self.covers(path)]

    def rewrite(self, text: str, folder: str) -> str:
        """Return an argument or variable with the places of its paths, for a node that cannot see the mounts."""

        def replace(match: re.Match[str]) -> str:
            prefix, path = match.groups()
            if not self.covers(path):
                return match[0]
            return prefix + self.place(self.absolute(path), folder) + "/" * path.endswith("/")

        return WHOLE_PATH.sub(replace, text)

    @cached_property
    def _mounted(self) -> list[str]:
        paths = [path for path in self.entries if path in self._targets or self.locate(path)]
        return [path for path in paths if not SYSTEM_FOLDER.fullmatch(path)]

    @cached_property
    def _stores(self) -> set[str]:
        """The folders of saved runs. A test creates them, so a replay would otherwise see another image."""
        return set().union(*map(find_stores, dict.fromkeys(each.source for each in self._container.mounts)))

    def _list_names(self, folder: str) -> list[str]:
        # Docker leaves the folder of a database to another user. It then counts as empty.
        names = os.listdir(folder) if os.access(folder, os.R_OK | os.X_OK) else []  # noqa: PTH208  # only names
        return [name for name in names if name not in UNLINKED and f"{folder}/{name}" not in self._stores]

    def _list(self, path: str) -> Iterator[tuple[str, str]]:
        real = self.locate(path)
        folders = self.find_folders(path) if real else []
        names = {name for folder in folders for name in self._list_names(folder)}
        inner = [each for each in self._targets if each != path and is_below(each, path)]
        is_shared = bool(inner or len(folders) > 1 or path == self.workdir or SYSTEM_FOLDER.fullmatch(path))
        is_shared |= any(is_below(store, folder) for store in self._stores for folder in folders)
        # One link is enough for a folder that has a single source. An empty one is there to be written.
        if real and (Path(real).is_file() or (names and not is_shared)):
            yield path, real
        elif real or inner or path in self._targets:
            yield path, ""
            names.update(posixpath.relpath(each, path).partition("/")[0] for each in inner)
            for name in sorted(names):
                yield from self._list(posixpath.join(path, name))
