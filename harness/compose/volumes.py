"""Decides whether a mount is a part of the project, which nodes only read, or a volume of one node."""

from __future__ import annotations

import os
import posixpath
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ..commands.containers import Mount
from .config import ServiceConfig

SOURCE_SUFFIXES: Final = (
    *(".py", ".sh", ".js", ".ts", ".go", ".rb", ".php", ".java", ".jar", ".sql", ".html"),
    *(".yaml", ".yml", ".toml", ".ini", ".cfg", ".conf", ".pem", ".crt"),
)
"""A folder with such a file is source code or configuration, and not data."""


def read_mounts(service: ServiceConfig, others: Sequence[ServiceConfig]) -> list[Mount]:
    """Return the volumes and bind mounts of a service, outer ones first."""
    binds = (volume for other in others for volume in other.get("volumes", ()) if volume["type"] == "bind")
    seen = [os.path.realpath(volume["source"]) for volume in binds]
    mounts = []
    for volume in service.get("volumes", ()):
        source = os.path.realpath(volume["source"]) if has_files(volume) else ""
        is_shared = bool(source) and not volume.get("read_only") and any(map(Path(source).is_relative_to, seen))
        mounts.append(Mount(posixpath.normpath(volume["target"]), source, is_shared))
    return sorted(mounts, key=lambda mount: mount.target)


def has_files(volume: Mapping[str, Any]) -> bool:
    """Return whether an entry of `volumes` is a file, or a folder with more than files such as `.gitkeep`."""
    return volume["type"] == "bind" and (_is_file(volume) or any(name[0] != "." for name in _list_names(volume)))


def is_only_read(volume: Mapping[str, Any]) -> bool:
    """Return whether an entry of `volumes` is a part of the project that the service does not write."""
    if not has_files(volume):
        return False
    if volume.get("read_only") or _is_file(volume):
        return True
    return any(name.endswith(SOURCE_SUFFIXES) for name in _list_names(volume))


def _is_file(volume: Mapping[str, Any]) -> bool:
    return os.path.isfile(volume["source"])  # noqa: PTH113  # also if its folder is unreadable


def _list_names(volume: Mapping[str, Any]) -> Iterator[str]:
    for _, _, names in os.walk(volume["source"]):
        yield from names
