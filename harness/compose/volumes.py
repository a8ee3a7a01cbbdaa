"""Decides whether a mount starts with a part of the project or empty. Either way, it belongs to one node.

Machines share no files. A volume that another service sees is therefore refused at once. A part of the project is often
only source code, so it is refused only when a node looks for a file of another (`runtime.core.shared_mounts`).
"""

from __future__ import annotations

import json
import os
import posixpath
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path, PurePosixPath
from typing import Any, TypeAlias

from ...usercode.ownership import display_path
from ..commands.containers import Container, Mount
from .config import ServiceConfig
from .stock import is_stock_image

Volume: TypeAlias = Mapping[str, Any]
"""An entry of a service's `volumes`."""


def read_mounts(service: ServiceConfig, others: Sequence[ServiceConfig], copies: Sequence[Mount]) -> list[Mount]:
    """Return the volumes and bind mounts of a service, outer ones first. `copies` are those of its Dockerfile."""
    seen = [_locate(volume) for other in others for volume in other.get("volumes", ()) if volume.get("source")]
    mounts = []
    for volume in sorted(service.get("volumes", ()), key=lambda each: posixpath.normpath(each["target"])):
        source = str(_locate(volume)) if _has_files(volume) else ""
        is_bound = bool(source)
        overlaps = any(Path(source).is_relative_to(each) or each.is_relative_to(source) for each in seen)
        is_shared = is_bound and overlaps and not volume.get("read_only")
        target = posixpath.normpath(volume["target"])
        mounts.append(Mount(target, source, is_shared, is_bound))
        if volume["type"] == "volume" and not volume.get("volume", {}).get("nocopy"):
            mounts += _fill_volume(target, copies)
    return mounts


def _fill_volume(target: str, copies: Sequence[Mount]) -> Iterator[Mount]:
    """Yield the parts of an image that Docker puts into a new volume."""
    for copy in copies:
        if PurePosixPath(copy.target).is_relative_to(target):
            yield copy
        elif source := Container(mounts=(copy,)).locate(target):
            yield Mount(target, source)


def check_shared_volumes(services: Mapping[str, ServiceConfig]) -> Iterator[tuple[str, str]]:
    """Yield the services and the problem of each volume through which files could pass between machines."""
    mounted = [(name, each) for name in services for each in services[name].get("volumes", ()) if each.get("source")]
    for place in dict.fromkeys(_locate(volume) for _, volume in mounted if not _has_files(volume)):
        owners = {name: volume for name, volume in mounted if _locate(volume) == place}
        users = dict(owners)
        # Applications often mount the whole project, and do not look at the files of a database in it.
        if not all(is_stock_image(services[name].get("image", "")) for name in owners):
            users = {name: volume for name, volume in mounted if place.is_relative_to(_locate(volume))} | owners
        if len(users) == 1 or all(volume.get("read_only") for volume in users.values()):
            continue
        shared = f"folder {display_path(place)}" if place.is_absolute() else f"volume {place}"
        remedy = json.dumps({name: {"volumes": [volume["target"]]} for name, volume in owners.items()})
        problem = f"they share the {shared}, but machines share no files; if none passes between them, give"
        yield ", ".join(users), f"{problem} replace={remedy}"


def _locate(volume: Volume) -> Path:
    """Return the real path of a bind mount, or a relative path that starts with the name of a volume."""
    if volume["type"] == "bind":
        return Path(os.path.realpath(volume["source"]))
    return Path(volume["source"], volume.get("volume", {}).get("subpath", ""))


def _has_files(volume: Volume) -> bool:
    """Return whether a bind mount is a file, or a folder with more than files such as `.gitkeep`."""
    if volume["type"] != "bind":
        return False
    names = (name for _, _, names in os.walk(volume["source"]) for name in names)
    # Unlike `Path`, these functions accept a folder that Docker has left to another user.
    return os.path.isfile(volume["source"]) or any(not name.startswith(".") for name in names)  # noqa: PTH113
