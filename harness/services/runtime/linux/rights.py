"""Passes descriptors over a Unix stream socket (SCM_RIGHTS), as the `forkserver` method of `multiprocessing` does."""

from __future__ import annotations

import struct
from _socket import CMSG_LEN, CMSG_SPACE, SCM_RIGHTS, SOL_SOCKET
from collections.abc import Sequence
from errno import EINVAL
from typing import Final

from ..network.descriptors import os_error
from ..network.endpoints import Endpoint
from ..network.streams import Stream
from .descriptors import OpenFile, add, lookup
from .dispatch import refuse_feature
from .process import PROCESS

CONTROL_HEADER: Final = "nii"
"""The layout of `cmsghdr`: its size, level and type."""

NUMBER_BYTES: Final = struct.calcsize("i")


def read_rights(endpoint: Endpoint, address: int, size: int) -> list[OpenFile]:
    """Return the files that the ancillary data of `sendmsg` names."""
    files: list[OpenFile] = []
    end = address + size
    while address + CMSG_LEN(0) <= end:
        length, level, kind = PROCESS.unpack(CONTROL_HEADER, address)
        if not CMSG_LEN(0) <= length <= end - address:
            raise os_error(EINVAL)
        if (level, kind) != (SOL_SOCKET, SCM_RIGHTS) or not (isinstance(endpoint, Stream) and endpoint.is_unix):
            refuse_feature("ancillary data other than descriptors on a Unix stream socket")
        data_bytes = length - CMSG_LEN(0)
        files += map(lookup, PROCESS.unpack(f"{data_bytes // NUMBER_BYTES}i", address + CMSG_LEN(0)))
        address += CMSG_SPACE(data_bytes)
    return files


def write_rights(files: Sequence[OpenFile], address: int, size: int, open_flags: int) -> tuple[int, bool]:
    """Give the process as many files as the buffer of `recvmsg` has room for.

    Returns:
        The number of bytes written, and whether a file was left out.
    """
    capacity = max(0, size - CMSG_LEN(0)) // NUMBER_BYTES
    numbers = [add(file, flags=open_flags) for file in files[:capacity]]
    if not numbers:
        return 0, bool(files)
    data_bytes = len(numbers) * NUMBER_BYTES
    PROCESS.pack(f"{CONTROL_HEADER}{len(numbers)}i", address, CMSG_LEN(data_bytes), SOL_SOCKET, SCM_RIGHTS, *numbers)
    return min(size, CMSG_SPACE(data_bytes)), len(numbers) < len(files)
