"""Refuses a container that looks for a file which, in Docker, it would get from another one through a bind mount.

Services often mount one source folder, and write logs or caches there that no other reads. Each keeps its changes on
its own disk, so the run is the same as in Docker until one looks where another has a file.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from stat import S_ISDIR, S_ISREG
from typing import NamedTuple

from ...disks.tree import is_below
from .errors import refuse
from .link import LINK
from .originals import access, listdir, lstat
from .paths import find_own_place, resolve


class _Counterpart(NamedTuple):
    """Another node's place for a path of the project. `name` is that path from this node's mount."""

    node: str
    place: str
    in_project: str
    own_place: str
    name: str


def check_unshared(call: str, real_path: str, *, is_listing: bool = False) -> None:
    """Refuse if another node has changed a file that this one uses, or the names in this folder if it `is_listing`."""
    for other in _list_counterparts(real_path):
        if not is_listing:
            is_shared = _is_own_file(other.place) or _is_removed(other)
        elif other.name == ".":  # it has the folders that services make for themselves; see also `list_shared_files`
            is_shared = not LINK.server_runtime and any(map(_is_own_file, _list_new(other)))
        else:
            is_shared = bool(_list_new(other)) or _has_removals(other)
        if is_shared:
            refuse(
                f"{call} {other.name!r}",
                f"{other.node} has written there, in a folder that both mount, but machines share no files. If neither "
                "needs the files of the other, add `:ro` to both mounts with `replace`, as in "
                '{"volumes": [".:/app:ro"]}. Each node then keeps its changes to itself',
            )


def list_shared_files(real_folder: str) -> dict[str, str]:
    """Return by name the real paths of the files that other nodes have added to a folder.

    Python lists its working folder to import from it, so an executable sees these, and is refused only if it uses one.
    """
    paths = (path for other in _list_counterparts(real_folder) for path in _list_new(other))
    return {os.path.basename(path): path for path in sorted(paths) if _is_own_file(path)}


def _find_mount(node: str, place: str) -> tuple[str, str, bool]:
    return next((each for each in LINK.mounts.get(node, ()) if is_below(place, each[0])), ("", "", False))


def _list_counterparts(real_path: str) -> Iterator[_Counterpart]:
    """Yield the places at which other nodes would change what this one has at a real path."""
    if not LINK.mounts or "__pycache__" in real_path:
        return
    own_place = find_own_place(real_path) or real_path
    own_mount, own_source, _ = _find_mount(LINK.name, own_place)
    if not own_source:
        return
    in_project = own_source + own_place.removeprefix(own_mount)
    for node, mounts in LINK.mounts.items():
        for mount, source, is_shared in mounts:
            if node != LINK.name and is_shared and is_below(in_project, source):
                place = mount + in_project.removeprefix(source)
                if _find_mount(node, place)[0] == mount:  # otherwise a volume covers it
                    yield _Counterpart(node, place, in_project, own_place, os.path.relpath(own_place, own_mount))


def _read_own_mode(path: str) -> int:
    """Return the mode of a name on a node's disk, or 0 if it is missing or leads into the project."""
    with suppress(OSError):
        if resolve(path) == path:
            return lstat(path).st_mode
    return 0


def _is_own_file(path: str) -> bool:
    return S_ISREG(_read_own_mode(path))


def _is_removed(other: _Counterpart, name: str = "") -> bool:
    """Return whether only the other node lacks a path of the project, or a name in that folder."""
    place, in_project, own_place = (each + name for each in (other.place, other.in_project, other.own_place))
    is_missing = not access(place, os.F_OK) and access(in_project, os.F_OK) and access(own_place, os.F_OK)
    return is_missing and S_ISDIR(_read_own_mode(os.path.dirname(place)))  # otherwise it has not started


def _has_removals(folder: _Counterpart) -> bool:
    is_changed = S_ISDIR(_read_own_mode(folder.place)) and access(f"{folder.own_place}/", os.R_OK)
    return is_changed and any(_is_removed(folder, f"/{name}") for name in listdir(folder.own_place))


def _list_new(folder: _Counterpart) -> list[str]:
    """Return the paths of what the other node has added to a folder."""
    names = set(listdir(folder.place)) - {"__pycache__"} if S_ISDIR(_read_own_mode(folder.place)) else ()
    return [f"{folder.place}/{name}" for name in names if not access(f"{folder.in_project}/{name}", os.F_OK)]
