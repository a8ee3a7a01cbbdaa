"""Tells a file from an earlier one with the same inode number. ext4 reuses a number at once, and C code removes unseen."""

from __future__ import annotations

import ctypes
import os
import sys
from functools import cache
from typing import Any, Final

MEMORY_FOLDER: Final = "/dev/shm"  # noqa: S108  # only the parent of a private folder

# From the kernel's headers.
AT_FDCWD, AT_HANDLE_FID, AT_SYMLINK_FOLLOW = -100, 0x200, 0x400
HANDLE_MAX_BYTES: Final = 128
HEADER_BYTES: Final = 8


@cache
def _name_to_handle_at() -> Any:
    return ctypes.CDLL(None).name_to_handle_at


def read_handle(path: str) -> bytes:
    """Return a value that differs between the files that have had an inode number, or b"" if none is needed or known."""
    if sys.platform != "linux" or path.startswith(f"{MEMORY_FOLDER}/"):  # tmpfs reuses no numbers
        return b""
    handle = ctypes.create_string_buffer(HANDLE_MAX_BYTES.to_bytes(4, sys.byteorder), HEADER_BYTES + HANDLE_MAX_BYTES)
    mount = ctypes.byref(ctypes.c_int())
    for flags in (0, AT_HANDLE_FID):  # overlayfs needs the flag, which Linux has since 6.5
        if not _name_to_handle_at()(AT_FDCWD, os.fsencode(path), handle, mount, flags | AT_SYMLINK_FOLLOW):
            return handle.raw.rstrip(b"\0")
    try:  # the time of birth is only the second choice, because it is the same for a few milliseconds
        return str(os.statx(path, os.STATX_BTIME).stx_btime_ns).encode()
    except AttributeError, OSError:
        return b""
