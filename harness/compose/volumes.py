"""Decides whether a mount is a part of the project, which nodes only read, or a volume of one node."""

from __future__ import annotations

import os
import posixpath
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from ...usercode.ownership import display_path
from ..commands.containers import Mount
from .config import ServiceConfig
from .stock import CannotRun

SOURCE_SUFFIXES: Final = (
    *(".py", ".sh", ".js", ".ts", ".go", ".rb", ".php", ".java", ".jar", ".sql", ".html"),
    *(".yaml", ".yml", ".toml", ".ini", ".cfg", ".conf", ".pem", ".crt"),
)
"""A folder with such a file is source code or configuration, and not data."""


def read_mounts(name: str, service: ServiceConfig, *, is_stock: bool) -> list[Mount]:
    """Return the volumes and bind mounts of a service, outer ones first, or raise `CannotRun`.

    The data folder of a stock image is known, and `as_stock` covers it with a volume.
    """
    mounts = [Mount(posixpath.normpath(each.partition(":")[0])) for each in service.get("tmpfs", ())]
    for volume in service.get("volumes", ()):
        target = posixpath.normpath(volume["target"])
        has_files = volume["type"] == "bind" and not _is_empty(volume["source"])
        if is_part_of_project(volume) or (has_files and is_stock):
            mounts.append(Mount(target, os.path.realpath(volume["source"])))
        elif has_files:
            raise CannotRun(
                f"it may write to {display_path(Path(volume['source']))}, which is neither empty nor source code; add "
                f'`:ro` if it only reads there, or start empty with replace={{"{name}": {{"volumes": ["{target}"]}}}}'
            )
        else:
            mounts.append(Mount(target))
    return sorted(mounts, key=lambda mount: mount.target)


def is_part_of_project(volume: Mapping[str, Any]) -> bool:
    """Return whether an entry of `volumes` is a file or a folder that the service only reads."""
    if volume["type"] != "bind":
        return False
    source = volume["source"]
    if os.path.isfile(source):  # noqa: PTH113  # also if its folder is unreadable
        return True
    if volume.get("read_only"):
        return not _is_empty(source)
    return any(file.endswith(SOURCE_SUFFIXES) for _, _, files in os.walk(source) for file in files)


def _is_empty(folder: str) -> bool:
    """Return whether a folder is missing, unreadable, or has at most files such as `.gitkeep`."""
    return all(file.startswith(".") for _, _, files in os.walk(folder) for file in files)
