"""Resolves paths, and refuses access that would share files between machines or runs."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Mapping
from contextlib import suppress
from fcntl import fcntl
from os import F_OK, O_RDONLY, SEEK_CUR, SEEK_SET, access, close, dup2, listdir, lseek, readlink
from typing import Any, Final

from ....commands.node_names import RESERVED
from ...disks.tree import FIXED_ROOT, TEMPORARY, is_below, replace_innermost
from .errors import OR_AS_EXECUTABLE, refuse
from .imports import note_machine_dependence
from .link import LINK
from .shortages import check_error, check_resources

STREAMS: Final = frozenset(
    {"/dev/null", "/dev/stdout", "/dev/stderr", "/dev/fd/1", "/dev/fd/2", "/proc/self/fd/1", "/proc/self/fd/2"}
)
SYSTEM_SOCKETS: Final = (b"/nscd/", b"/run/systemd/", b"/sss/", b"/nslcd/", b"/winbindd/", b"/uuidd/", b"/dev/log")
"""Parts of the paths of daemons that libraries try for user names, UUIDs and logging. They appear not to be running."""
BEFORE_DOTS: Final = re.compile(r"(.+)/\.\.(/|$)")
real_open: Final = os.open
F_GETPATH: Final = 50
O_PATH: Final = getattr(os, "O_PATH", os.O_NONBLOCK)

IMAGE_PLACES: Final[dict[str, str]] = {}
"""For a container, where the node has each path of the image; see `image.Image`."""

_source_places: Final[dict[str, str]] = {}
"""The same for each real path of the project that the image has."""

UNSEEN_MOUNT_ADVICE: Final = (
    "a Python node gets the paths of its image only through its arguments and variables, "
    "so pass the path in one of those, or use a relative one" + OR_AS_EXECUTABLE
)


def enter_image(places: Mapping[str, str]) -> None:
    """Make this machine a container, given the result of `Image.list_places`."""
    IMAGE_PLACES.update({"/tmp": LINK.folder + TEMPORARY, **places})  # noqa: S108  # the machine's own
    _source_places.update({LINK.image[path]: place for path, place in places.items() if LINK.image[path]})


def own_root() -> str:
    """Return the parent of this machine's folders."""
    return LINK.folder.rpartition("/")[0]


def is_own(path: str) -> bool:
    return bool(LINK.name) and f"{path}/".startswith((f"{own_root()}/", f"{FIXED_ROOT}/{LINK.name}/"))


def with_fixed_root(text: str) -> str:
    """Return a text with `FIXED_ROOT` in place of the real folder of the run."""
    return text.replace(own_root().rpartition("/")[0], FIXED_ROOT)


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
    if IMAGE_PLACES and not LINK.server_runtime and (before_dots := BEFORE_DOTS.match(path)):
        copy_on_write(resolve(before_dots[1], dir_fd))  # the parent of a linked folder is in the project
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
    else:
        check_seen(call, path)


def check_seen(call: str, path: str) -> None:
    """Refuse if a Python program uses a path of its image, which does not lead to the file that the node has for it."""
    place = _find_unseen_place(path)
    if not (place and access(place, F_OK)) or find_own_place(path):
        return
    if call != "os.stat()" or not access(f"{path}/", F_OK):  # the project may lie in a real folder such as /tmp
        refuse(f"{call} on {path!r}", UNSEEN_MOUNT_ADVICE)


def _find_unseen_place(path: str) -> str:
    """Return where the node has a path of its image that a Python program has used, or "" for any other path."""
    if not IMAGE_PLACES or LINK.server_runtime:
        return ""
    place = replace_innermost(path, IMAGE_PLACES)
    return place if place != path else ""


def find_own_place(path: str) -> str:
    """Return the name that a container has on its own disk for a real path in the project, or "" if it has none."""
    place = replace_innermost(path, _source_places)
    return place if place != path else ""


def is_image_link(path: str) -> bool:
    """Return whether a real path is one of the links by which a container has the project's files."""
    try:
        return bool(_source_places) and is_own(path) and bool(find_own_place(readlink(path)))
    except OSError:
        return False


def copy_on_write(path: str) -> bool:
    """Give a container its own copy of a real path in the project, and return whether it is one.

    The links that lead to the path become folders, so the name by which the program knows it then leads to that copy.
    """
    if is_own(path) or "__pycache__" in path.split("/") or not (place := find_own_place(path)):
        return False
    LINK.emit("copy_on_write", place, path)
    LINK.exchange(None)
    _reopen_copies(path)
    return True


def _reopen_copies(path: str) -> None:
    """Move the descriptors of a path in the project, and of its folders, to the node's copies. They only read."""
    for descriptor in map(int, listdir("/dev/fd")):
        opened = path_of(descriptor)
        if is_below(path, opened) and (place := find_own_place(opened)) and access(place, F_OK):
            copy = real_open(place, O_RDONLY)
            with suppress(OSError):  # one with O_PATH has no position
                lseek(copy, lseek(descriptor, 0, SEEK_CUR), SEEK_SET)
            dup2(copy, descriptor, inheritable=False)
            close(copy)


def advise_container(call: str, path: str) -> str:
    """Return the remedy if a container changes a real path that is not its own, or "" on any other machine."""
    if not IMAGE_PLACES:
        return ""
    if find_own_place(path):
        return "that is a real path of the project, so use the name that it has in the image" + OR_AS_EXECUTABLE
    if _find_unseen_place(path):
        return UNSEEN_MOUNT_ADVICE
    folder = path if call.startswith("os.mkdir") else os.path.dirname(path)
    service = LINK.name.lower() if LINK.name.lower() in RESERVED else LINK.name
    volume = f'replace={{"{service}": {{"volumes": ["{path if folder == "/" else folder}"]}}}}'
    return f"a node writes only to its volumes and to the folders of its Dockerfile, so give {volume}"


def resolve_change(call: str, name: Any, dir_fd: int | None = None, *, follows: bool = True) -> str:
    """Return the real path for a name at which the program changes something, or refuse."""
    path = resolve(name, dir_fd, follows=follows)
    if copy_on_write(path):
        path = resolve(name, dir_fd, follows=follows)
    check_change(call, path)
    return path


def check_change(call: str, path: str) -> None:
    """Refuse unless this machine may change what is at a real path."""
    check_read(call, path)
    check_resources()
    if is_private(path) or not path or path in STREAMS or "__pycache__" in path.split("/"):
        return
    if not (sys.pycache_prefix and f"{path}/".startswith(f"{resolve(sys.pycache_prefix)}/")):
        refuse(
            f"{call} on {path!r}",
            advise_container(call, path)
            or "all machines and runs would share this change, so use a relative path or one in `machine.folder`",
        )
