"""Links to folders: symbolic links, or else *link files*, which hold the relative path of the folder.

Windows always gets link files. Ordinary accounts may not create symbolic links there, and one that points to a folder
cannot be replaced atomically. Git stores a link in the same way where it cannot create one.
"""

from __future__ import annotations

import os
import re
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

from .files import replace_file

_LINK_BYTES_MAX: Final = 4096


def write_link(link: Path, folder: Path) -> None:
    """Point `link` at a folder below its parent. If that fails, remove the old link, which would be out of date.

    Anything else of that name is left unchanged.
    """
    if is_taken(link):
        return
    temporary, target = link.with_name(f".{link.name}-{os.getpid()}"), folder.relative_to(link.parent)
    try:
        temporary.unlink(missing_ok=True)
        if not _try_symlink(temporary, target):
            temporary.write_bytes(os.fsencode(target.as_posix()))
            if link.is_symlink():
                link.unlink()
        replace_file(temporary, link)
    except OSError:
        for each in (temporary, link):
            with suppress(OSError):
                each.unlink()
        raise


def is_taken(link: Path) -> bool:
    """Return whether something other than a link to a run, `SYSTEM/RUN`, has this path."""
    if link.is_symlink():
        target = link.readlink().as_posix()
    elif link.is_file() and link.stat().st_size <= _LINK_BYTES_MAX:
        target = link.read_text(encoding="utf-8", errors="replace")
    else:
        return link.exists()
    return not re.fullmatch(r"(?!\.\./)[^/\n]+/[^/\n]+", target)


def _try_symlink(link: Path, target: Path) -> bool:
    if sys.platform != "win32":
        with suppress(OSError):  # a file system such as FAT has none
            link.symlink_to(target)
            return True
    return False


def follow_link_file(path: Path, name: str) -> Path:
    """Return `path` with a link file of this name replaced by its folder, or unchanged if it passes through none."""
    for link in (each for each in (path, *path.parents) if each.name == name):
        with suppress(OSError, ValueError):
            if link.is_file() and 0 < link.stat().st_size <= _LINK_BYTES_MAX:
                folder = link.parent / os.fsdecode(link.read_bytes())
                if folder.is_dir():
                    return folder / path.relative_to(link)
    return path
