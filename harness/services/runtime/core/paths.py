"""Resolves paths, and refuses access that would share files between machines or runs."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from fcntl import fcntl
from os import F_OK, access, close, readlink
from typing import Any, Final

from ....commands.node_names import RESERVED
from ...disks.tree import is_below, replace_folder
from .errors import refuse
from .imports import note_machine_dependence
from .link import LINK
from .shortages import check_error, check_resources

STREAMS: Final = frozenset(
    {"/dev/null", "/dev/stdout", "/dev/stderr", "/dev/fd/1", "/dev/fd/2", "/proc/self/fd/1", "/proc/self/fd/2"}
)
SYSTEM_SOCKETS: Final = (b"/nscd/", b"/run/systemd/", b"/sss/", b"/nslcd/", b"/winbindd/", b"/uuidd/", b"/dev/log")
"""Parts of the paths of daemons that libraries try for user names, UUIDs and logging. They appear not to be running."""
real_open: Final = os.open
F_GETPATH: Final = 50
O_PATH: Final = getattr(os, "O_PATH", os.O_NONBLOCK)

IMAGE_PLACES: Final[dict[str, str]] = {}
"""For a container, where the node has each path of the image; see `image.Image`. Parents precede their contents."""

IMAGE_SHARING: Final[dict[str, str]] = {}
"""For a container, the result of `Image.list_sharing`."""

UNSEEN_MOUNT_ADVICE: Final = (
    "a Python node gets the paths of its image only through its arguments and variables, "
    "so pass the path in one of those, use a relative one, or add the service to `as_executable`"
)


def own_root() -> str:
    """Return the parent of this machine's folders."""
    return LINK.folder.rpartition("/")[0]


def is_own(path: str) -> bool:
    return bool(LINK.name) and f"{path}/".startswith(f"{own_root()}/")


def shared_memory_root() -> str:
    """Return the folder that an executable sees as /dev/shm. It is not `is_own`, because it is no part of the disk."""
    return f"{own_root()}.shm"


def is_shared_memory(path: str) -> bool:
    return bool(LINK.executable_command) and f"{path}/".startswith(f"{shared_memory_root()}/")


def is_private(path: str) -> bool:
    """Return whether a real path belongs to this machine alone, on its disk or in its memory."""
    return is_own(path) or is_shared_memory(path)


def is_system_socket(name: str | bytes) -> bool:
    """Return whether libc tries this socket by itself, so that the attempt is not worth reporting."""
    return not is_own(os.fsdecode(name)) and any(part in os.fsencode(name) for part in SYSTEM_SOCKETS)


def path_of(descriptor: int) -> str:
    """Return the real path of an open file, or "" if it has none."""
    try:
        if sys.platform == "linux":
            path = readlink(f"/proc/self/fd/{descriptor}")
        else:
            path = os.fsdecode(fcntl(descriptor, F_GETPATH, bytes(1024)).rstrip(b"\0"))
    except OSError:
        return ""
    return path if path.startswith("/") and not path.startswith("/memfd:") else ""


def resolve(path: Any, dir_fd: int | None = None, *, follows: bool = True) -> str:
    """Return the real path for a name, which need not exist, or for a descriptor."""
    if isinstance(path, int):
        return path_of(path)
    path, dir_fd = os.fsdecode(path), None if dir_fd == -1 else dir_fd
    parent, name = os.path.split(path.rstrip("/"))
    if not follows and name not in {"", ".", ".."}:
        return f"{resolve(parent or '.', dir_fd).rstrip('/')}/{name}"
    try:
        descriptor = real_open(path, O_PATH, dir_fd=dir_fd)
    except OSError as error:
        check_error(error.errno)
        if name in {"", ".", ".."}:
            return ""
        path = resolve(path, dir_fd, follows=False)
        try:
            target = readlink(path)
        except OSError:
            return str(path)
        return resolve(os.path.join(os.path.dirname(path), target)) if isinstance(error, FileNotFoundError) else path
    path = path_of(descriptor)
    close(descriptor)
    return str(path)


def check_read(call: str, path: str) -> None:
    """Refuse if a real path belongs to another machine."""
    if is_own(path):
        note_machine_dependence("uses the machine's files")
    elif LINK.name and path.startswith(f"{own_root().rpartition('/')[0]}/") and not path.startswith(f"{own_root()}."):
        refuse(f"{call} in another machine's folder", "machines share no files, so send the data over the network")
    elif (place := _find_unseen_place(path)) and access(place, F_OK) and not access(path, F_OK):
        refuse(f"{call} on {path!r}", UNSEEN_MOUNT_ADVICE)


def _find_unseen_place(path: str) -> str:
    """Return where the node has a path of its image that a Python program has used, or "" for any other path."""
    if not IMAGE_PLACES or LINK.server_runtime:
        return ""
    place = replace_folder(path, reversed(IMAGE_PLACES.items()))
    return place if place != path else ""


def find_image_path(path: str) -> str:
    """Return the path that a file of the project has in the image, or "" if it has none."""
    for image_path, place in IMAGE_PLACES.items():
        with suppress(OSError):  # it is no link
            if is_below(path, source := readlink(place)):
                return image_path + path.removeprefix(source)
    return ""


def advise_container(call: str, path: str) -> str:
    """Return the remedy if a container changes a real path that is not its own, or "" on any other machine."""
    if not IMAGE_PLACES:
        return ""
    image_path = find_image_path(path)
    if not image_path and _find_unseen_place(path):
        return UNSEEN_MOUNT_ADVICE
    target = image_path or path
    folder = target if call.startswith("os.mkdir") else os.path.dirname(target)
    if IMAGE_PLACES.get(folder) == LINK.folder and image_path:  # a volume there would hide the program
        return "nodes only read the project's files, so remove this one from the project, or write to another name"
    service = LINK.name.lower() if LINK.name.lower() in RESERVED else LINK.name
    volume = f'replace={{"{service}": {{"volumes": ["{target if folder == "/" else folder}"]}}}}'
    return (
        f"a node writes only to its volumes, and to new names directly in its working folder, so give {volume}. "
        "If a bind mount holds old data, name that mount instead"
    )


def require_unshared(call: str, path: str) -> None:
    """Refuse a change to a real path of this machine if another container would see it through a bind mount."""
    for place, target in IMAGE_SHARING.items():
        if not is_below(path, place):
            continue
        if target and path != place and "__pycache__" not in path.split("/"):
            refuse(
                f"{call} {target + path.removeprefix(place)!r}",
                f"another service mounts that folder too, but machines share no files. If no file passes between "
                f"them, use `replace` to add `:ro` to the mount at {target}, and the node keeps its own new files",
            )
        return


def check_change(call: str, path: str) -> None:
    """Refuse unless this machine may change what is at a real path."""
    check_read(call, path)
    check_resources()
    if call != "os.utime()":  # the runtime itself sets the times of links
        require_unshared(f"{call} on", path)
    if is_private(path) or not path or path in STREAMS or "__pycache__" in path.split("/"):
        return
    if not (sys.pycache_prefix and f"{path}/".startswith(f"{resolve(sys.pycache_prefix)}/")):
        refuse(
            f"{call} on {path!r}",
            advise_container(call, path)
            or "all machines and runs would share this change, so use a relative path or one in `machine.folder`",
        )
