"""Where a node keeps the files that its container would have.

The node's folder stands for the working folder, and a folder beside it for the rest of the image. Both hold links to
the project's files, which nodes only read, and a real folder for each volume.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ..disks.tree import IMAGE, is_below, replace_folder
from .project_files import list_project_files

if TYPE_CHECKING:
    from ...commands.containers import Container

SYSTEM_FOLDER: Final = re.compile(r"(/usr(/local)?)?(/(s?bin|lib(64)?|etc|share))?/?")
"""The local programs need these folders, so the project's files are added to them one by one."""

UNLINKED: Final = frozenset({"__pycache__", ".pytest_cache", ".hypothesis", ".git", ".gitignore", ".gitkeep", ".keep"})
"""Names that come and go, or that only keep an empty folder in Git."""

WHOLE_PATH: Final = re.compile(r"(^|[=,:]|\bsqlite[\w+]*:///|\b(?:file|unix)://)(/[^/\s=,:?][^\s=,:?]*)")
"""Matches what precedes an absolute path, and the path: alone, after an option, in a list or in the URL of a file."""


def _is_linked(entry: Path) -> bool:
    """Return whether a file or folder of the project is part of the image."""
    # The first test creates the default runs folder, so later runs would see another image.
    if entry.name == "runs":
        return any(not file.name.startswith(".") for file in list_project_files(str(entry), entry))
    return entry.name not in UNLINKED


class Image:
    """The files of one container."""

    def __init__(self, container: Container) -> None:
        self._container = container
        self.workdir = posixpath.normpath(container.workdir or "/")
        present = [each for each in container.mounts if not each.source or container.locate(each.target)]
        self._targets = {self.workdir, *(posixpath.normpath(each.target) for each in present)}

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
        if is_below(path, self.workdir):
            return (folder + path.removeprefix(self.workdir.rstrip("/"))).rstrip("/")
        return (folder + IMAGE + path).rstrip("/")

    def list_places(self, folder: str) -> dict[str, str]:
        """Return the places of the working folder and of the entries that `covers` accepts."""
        return {path: self.place(path, folder) for path in self.entries if path == self.workdir or self.covers(path)}

    def list_sharing(self, folder: str) -> dict[str, str]:
        """Return the place of each mount, the innermost first, with its path if it is shared and otherwise ""."""
        mounts = sorted(self._container.mounts, key=lambda mount: len(mount.target))
        sharing = {self.place(each.target, folder): each.target if each.is_shared else "" for each in mounts}
        return dict(reversed(sharing.items()))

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

    def _list(self, path: str) -> Iterator[tuple[str, str]]:
        real = self.locate(path)
        folders = self.find_folders(path) if real else []
        names = {each.name for folder in folders for each in Path(folder).iterdir() if _is_linked(each)}
        inner = [each for each in self._targets if each != path and is_below(each, path)]
        is_shared = bool(inner or len(folders) > 1 or path == self.workdir or SYSTEM_FOLDER.fullmatch(path))
        # One link is enough for a folder that has a single source. An empty one is there to be written.
        if real and (Path(real).is_file() or (names and not is_shared)):
            yield path, real
        elif real or inner or path in self._targets:
            yield path, ""
            names.update(posixpath.relpath(each, path).partition("/")[0] for each in inner)
            for name in sorted(names):
                yield from self._list(posixpath.join(path, name))
